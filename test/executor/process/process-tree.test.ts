/** No process outlives its module, however it detaches. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { SETSID } from '../../support/portable.ts';
import { bench, command, lives, temporaryFolder, until } from '../harness.ts';

const skip = process.platform === 'win32' && 'needs POSIX signals';

/**
 * Starts processes that detach from their parent in every possible way, and writes their IDs to
 * $PIDS.
 */
const escapes = `
  sleep 1000 & echo $! >> $PIDS
  ${SETSID} sleep 1000 & echo $! >> $PIDS
  ${SETSID} sh -c 'echo $$ >> $PIDS; sleep 1000 & echo $! >> $PIDS; wait' &
  ( ( ${SETSID} sh -c 'echo $$ >> $PIDS; exec sleep 1000' > /dev/null 2>&1 & ) & )
  nohup sh -c 'trap "" HUP TERM; echo $$ >> $PIDS; while true; do sleep 0.1; done' > /dev/null 2>&1 &
  ${SETSID} env -i PIDS=$PIDS sh -c 'echo $$ >> $PIDS; exec sleep 1000' &
  while [ $(wc -l < $PIDS) -lt 7 ]; do sleep 0.02; done
`;

function pidsIn(file: string): number[] {
  return readFileSync(file, 'utf8')
    .split('\n')
    .filter((line) => line !== '')
    .map(Number);
}

for (const mode of ['grace', 'now'] as const) {
  test(
    `cancellation (${mode}) kills background processes, detached sessions and daemons [full]`,
    { skip },
    async (t) => {
      const { run, executor } = bench(t, { graceMs: 200 });
      const pids = join(temporaryFolder(t), 'pids');
      writeFileSync(pids, '');
      const escaping = command(`${escapes}\nsleep 1000`, { env: { PIDS: pids } });
      const ended = run(escaping);
      assert.ok(await until(() => pidsIn(pids).length >= 7));
      assert.ok(pidsIn(pids).every(lives));
      executor.cancel(escaping.fence, mode, 'MODULE_CANCELLED');
      assert.equal((await ended).error?.code, 'MODULE_CANCELLED');
      assert.deepEqual(pidsIn(pids).filter(lives), []);
    },
  );
}

test('kills leftover processes soon after a command exits [full]', { skip }, async (t) => {
  const { run } = bench(t);
  const pids = join(temporaryFolder(t), 'pids');
  writeFileSync(pids, '');
  const outcome = await run(
    command(escapes.replaceAll('env -i PIDS=$PIDS', ''), { env: { PIDS: pids } }),
  );
  // The leftover processes never exit, so the outcome shows that their output is not waited for.
  assert.ok(outcome.ok);
  assert.ok(
    await until(() => !pidsIn(pids).some(lives)),
    `left: ${pidsIn(pids).filter(lives).join(' ')}`,
  );
});

test('terminates a command that keeps forking new processes [full]', { skip }, async (t) => {
  const { run } = bench(t, { graceMs: 200 });
  // Each child starts its successor in a new session and ends: never more than a few alive, never the same.
  const storm = `storm() { while true; do ${SETSID} sh -c "sleep 0.02; ${SETSID} sleep 0.3" & sleep 0.01; done; }; storm & storm & wait`;
  const outcome = await run(command(storm, { spec: { timeoutMs: 500 } }));
  assert.equal(outcome.error?.code, 'MODULE_TIMEOUT');
});
