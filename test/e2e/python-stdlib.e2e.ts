/** SkeinExecutor on one node with the system's Python: CPython's own tests, and nested calls. */
import { execFile, spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Cluster } from './support/cluster.ts';
import { programsWithoutTools } from './support/programs.ts';
import { scenario } from './support/scenario.ts';

const PYTHON = '/usr/bin/python3';

function skipUnless(program: string, reason: string): { skip: string | undefined } {
  return { skip: spawnSync(PYTHON, ['-Bc', program]).status === 0 ? undefined : reason };
}

async function runOnOneNode(cluster: Cluster, file: string): Promise<void> {
  const bin = join(cluster.root, 'bin');
  mkdirSync(bin);
  symlinkSync(PYTHON, join(bin, 'python3'));
  const node = await cluster.launch('n0', {
    args: ['--slots', '2'],
    env: { PATH: `${bin}:${programsWithoutTools()}` },
  });
  await cluster.ready();
  await promisify(execFile)(PYTHON, ['-B', join(import.meta.dirname, 'python-executor', file)], {
    env: {
      ...cluster.environmentOf('python'),
      PYTHONPATH: join(import.meta.dirname, '../../clients/python/src'),
      SKEIN_DATA_DIR: node.dataDir,
    },
  });
}

scenario(
  "SkeinExecutor passes CPython's tests of concurrent.futures",
  skipUnless(
    'import test.test_concurrent_futures',
    `${PYTHON} lacks its test suite, which is libpython3.N-testsuite on Debian`,
  ),
  (cluster) => runOnOneNode(cluster, 'cpython.py'),
);

scenario(
  'nested Python calls and runs finish or report a deadlock',
  skipUnless(
    'import sys; assert sys.version_info >= (3, 9) and sys.platform == "linux"',
    `${PYTHON} is not Python 3.9 or later on Linux`,
  ),
  (cluster) => runOnOneNode(cluster, 'nested.py'),
);
