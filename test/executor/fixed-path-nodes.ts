/** The kinds of node on which modules can have the fixed path, as far as this host allows them. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import type { FilesRef } from '../../src/core/cell/spec/types.ts';
import { probeFixedPath } from '../../src/executor/capabilities/fixed-path.ts';
import { executorFileStore } from '../../src/executor/node/executor-file-store.ts';
import { evaluateEnv } from '../../src/pipeline/expressions/expressions.ts';
import { testBlobs } from '../support/node-blobs.ts';
import { bench, temporaryFolder, type ExecutionOptions } from './harness.ts';
import { inputOf } from './workdir/fixtures.ts';
import { ID, lab, skip as lacksModuleUser, type Lab } from './workdir/isolation/lab.ts';

export type FixedNode = Pick<Lab, 'run' | 'source' | 'read' | 'filesOf' | 'workDir' | 'executor'>;

const probed = mkdtempSync(join(tmpdir(), 'skein-probe-'));
const support = await probeFixedPath(probed);
rmSync(probed, { recursive: true });

export const lacksFixedPath = 'problem' in support && `needs the fixed path: ${support.problem}`;

export function plainNode(t: TestContext): FixedNode {
  const { store, node } = testBlobs(join(temporaryFolder(t), 'blobs'));
  const files = executorFileStore(store);
  const filesOf: FixedNode['filesOf'] = async (ref: FilesRef | undefined) => {
    const { kind, cid, size, name: path } = ref!;
    return kind === 'tree' ? await node.files(cid) : [{ path, cid, size, executable: false }];
  };
  return {
    ...bench(t, { files, fixedPath: support, evaluate: evaluateEnv }),
    source: (texts) => inputOf(files, texts),
    filesOf,
    read: async (ref) =>
      Object.fromEntries(
        (await filesOf(ref)).map(({ path, cid }) => [
          path,
          readFileSync(files.pathOf(cid), 'utf8'),
        ]),
      ),
  };
}

/** Declares a test for the node's own user, and for a module user with each kind of namespace. */
export function testOnEachNode(
  title: string,
  body: (node: FixedNode, t: TestContext) => Promise<void>,
  skip: string | false = false,
): void {
  test(title, { skip: lacksFixedPath || skip }, (t) => body(plainNode(t), t));
  for (const kind of ['privileged', 'unprivileged'] as const)
    test(
      `${title}, for a module user (${kind})`,
      { skip: lacksFixedPath || lacksModuleUser || lacksUserNamespaces() || skip },
      (t) => body(lab(t, undefined, { fixedPath: { kind }, evaluate: evaluateEnv }), t),
    );
}

function lacksUserNamespaces(): string | false {
  const { status } = spawnSync('unshare', ['-Urm', 'true'], { uid: ID, gid: ID });
  return status !== 0 && 'needs user namespaces';
}

export function fixed(options: ExecutionOptions = {}): ExecutionOptions {
  return { ...options, spec: { ...options.spec, fixedPath: true } };
}
