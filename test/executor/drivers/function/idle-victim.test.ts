/** The OOM score of a pooled process between its calls. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import test from 'node:test';
import { IdleVictim } from '../../../../src/executor/drivers/function/idle-victim.ts';
import { textOf } from '../../../../src/io/process-limits.ts';

const skip = process.platform !== 'linux' && 'needs Linux';

test('a pooled process has the highest OOM score only while it is idle', { skip }, (t) => {
  const child = spawn('sleep', ['1000']);
  t.after(() => child.kill());
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const scoreLater = (): number => {
    t.mock.timers.tick(1000);
    return Number(textOf(`/proc/${child.pid}/oom_score_adj`));
  };
  const own = scoreLater();
  const victim = new IdleVictim(child.pid!);
  victim.onIdle();
  assert.equal(scoreLater(), 1000);
  victim.onBusy();
  victim.onIdle();
  victim.onBusy();
  assert.equal(scoreLater(), own);
});
