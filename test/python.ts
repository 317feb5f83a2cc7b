/** `npm run python`: checks the style of all Python files, and the types of those that we ship. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { readPythonClient } from '../src/http/client/client-route.ts';

const ALL = ['clients', 'src', 'examples', 'bench', 'test'];
const CLIENT = 'clients/python/src/skein';
const RUNNER = 'src/executor/drivers/python/skein_runner';

const scratch = mkdtempSync(path.join(tmpdir(), 'skein-python-'));
const served = path.join(scratch, 'served_client.py');
const mypy = ['mypy', '--strict', '--python-version', '3.9', '--cache-dir', scratch];
const checks: Readonly<Record<string, readonly string[]>> = {
  'ruff check': ['ruff', 'check', '--no-cache', ...ALL],
  'ruff format': ['ruff', 'format', '--no-cache', '--check', ...ALL],
  // In the joined file, a name that two parts define differently is a type error.
  mypy: [...mypy, CLIENT, RUNNER, served],
};

const counts = { pass: 0, fail: 0, skipped: 0 };
try {
  writeFileSync(served, await readPythonClient());
  for (const [name, [program = '', ...args]] of Object.entries(checks)) {
    const cwd = path.dirname(import.meta.dirname);
    const { status, error } = spawnSync(program, args, { cwd, stdio: 'inherit' });
    const isMissing = error !== undefined && 'code' in error && error.code === 'ENOENT';
    if (isMissing) process.stdout.write(`Skipped: ${name} # ${program} is not installed\n`);
    counts[isMissing ? 'skipped' : status === 0 ? 'pass' : 'fail']++;
  }
} finally {
  rmSync(scratch, { recursive: true });
}
// `npm test` reads these lines, as it does those of the test runner.
for (const [name, count] of Object.entries(counts)) process.stdout.write(`ℹ ${name} ${count}\n`);
process.exitCode = counts.fail > 0 ? 1 : 0;
