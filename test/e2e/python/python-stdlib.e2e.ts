/** SkeinExecutor on one node with the system's Python: CPython's own tests, and nested calls. */
import { execFile, spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { programsWithoutTools } from '../support/programs.ts';
import { scenario } from '../support/scenario.ts';

const PYTHON = '/usr/bin/python3';
const hasSuite =
  process.platform === 'linux' &&
  spawnSync(PYTHON, ['-Bc', 'import test.test_concurrent_futures']).status === 0;
const skip = hasSuite
  ? undefined
  : `it needs Linux and the test suite of ${PYTHON}; on Debian, install libpython3.N-testsuite`;

// With short timeouts, a busy host loses sessions, and with them the processes that cases observe.
const options = { skip, profile: 'default' } as const;

scenario(
  "SkeinExecutor works with the system's Python installation",
  options,
  async (cluster, step) => {
    const bin = join(cluster.root, 'bin');
    mkdirSync(bin);
    symlinkSync(PYTHON, join(bin, 'python3'));
    const node = await cluster.launch('n0', {
      args: ['--slots', '2'],
      env: { PATH: `${bin}:${programsWithoutTools()}` },
    });
    await cluster.ready();
    const env = {
      ...cluster.environmentOf('python'),
      PYTHONPATH: join(import.meta.dirname, '../../../clients/python/src'),
      SKEIN_DATA_DIR: node.dataDir,
    };
    const run = async (file: string): Promise<void> => {
      const script = join(import.meta.dirname, 'python-executor', file);
      await promisify(execFile)(PYTHON, ['-B', script], { env });
    };

    await step("it passes CPython's tests of concurrent.futures", () => run('cpython.py'));
    await step('nested calls and runs finish or report a deadlock', () => run('nested.py'));
  },
);
