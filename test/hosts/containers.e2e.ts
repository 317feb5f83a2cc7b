/** Runs the tests of containers beside real Docker and real podman, each engine in a box. */
import { join } from 'node:path';
import test from 'node:test';
import { skipUnlessBox, testInBox, type BoxEngine } from './support/engine-box.ts';

const CONFORMANCE = '../executor/drivers/drivers.test.ts';

/** Starting a container is expensive, so each engine gets the tests that depend on it most. */
const boxes: readonly (readonly [engine: BoxEngine, file: string, pattern?: string])[] = [
  ['docker', CONFORMANCE, 'command in a container'],
  ['podman', CONFORMANCE, 'steps in a container'],
  ['docker', 'containers/executor.ts'],
  [
    'podman',
    'containers/executor.ts',
    'variables|SIGTERM|fixed port|dead engine|GPUs|groups|priority',
  ],
  ['rootless', 'containers/executor.ts', 'owner|groups'],
  ['docker', 'containers/node.ts'],
  ['docker', 'containers/confined.ts'],
  ['podman', 'containers/confined.ts', 'module user'],
];

for (const [engine, file, pattern = '.'] of boxes)
  test(`${engine}: ${file}`, { skip: skipUnlessBox(engine) }, () =>
    testInBox(engine, join(import.meta.dirname, file), [`--test-name-pattern=${pattern}`]),
  );
