/** Runs the tests of slurm-guide.ts on the login host of Debian's Slurm. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import test from 'node:test';
import { fileURLToPath } from 'node:url';

const BOX = fileURLToPath(new URL('../support/slurm-box.sh', import.meta.url));
const TESTS = fileURLToPath(new URL('./slurm-guide.ts', import.meta.url));

const { PATH, TEST_SLURM } = process.env;
const skip = TEST_SLURM === undefined && 'needs root, bindfs, tini and Slurm in TEST_SLURM';

test('the Slurm guide works on a real Slurm cluster', { skip }, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'skein-slurm-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const command = ['bash', BOX, directory, process.execPath, '--test-reporter=tap', TESTS];
  const box = spawn('setpriv', ['--pdeathsig', 'KILL', ...command], {
    env: { PATH, TEST_SLURM },
    stdio: ['ignore', 'pipe', 'pipe'],
    signal: t.signal,
    killSignal: 'SIGKILL',
  });
  const [report, errors] = await Promise.all([
    text(box.stdout),
    text(box.stderr),
    once(box, 'exit'),
  ]);
  assert.equal(box.exitCode, 0, report + errors);
  assert.match(report, /^# pass [1-9]/m);
});
