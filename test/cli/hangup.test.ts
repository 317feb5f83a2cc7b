/**
 * Tests that a process detects that it was started with `nohup` or by a script that ignores SIGHUP.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import test from 'node:test';
import { fileURLToPath } from 'node:url';
import { lacks } from '../support/portable.ts';

const skip = process.platform === 'linux' ? false : 'needs /proc';
const hangup = fileURLToPath(new URL('../../src/cli/hangup.ts', import.meta.url));
const program = `import { ignoresHangup } from ${JSON.stringify(hangup)}; console.log(ignoresHangup(process.env));`;

function said(script: string): string {
  const run = `"$NODE" --input-type=module -e "$PROGRAM"`;
  return execFileSync(lacks('bash') ? 'sh' : 'bash', ['-c', script.replaceAll('RUN', run)], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    env: { PATH: process.env['PATH'], NODE: process.execPath, PROGRAM: program },
  }).trim();
}

test('detects nohup and scripts that ignore SIGHUP [full]', { skip }, () => {
  assert.equal(said('RUN; true'), 'false');
  // Without a terminal, nohup shows only in the variable `_`, which bash exports.
  if (!lacks('bash')) assert.equal(said('nohup RUN 2> /dev/null; true'), 'true');
  assert.equal(said('RUN 0> /dev/null; true'), 'true', 'what nohup gives in place of a terminal');
  assert.equal(said("trap '' HUP; RUN; true"), 'true');
});
