/** A dead process is detected quickly, even if its port was still open at the first dial. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { REDIAL_TIMEOUT_MS } from '../../../src/io/libp2p/limits.ts';
import type { DialFailure } from '../../../src/io/libp2p/dial-failure.ts';
import { redial } from '../../../src/io/libp2p/redial.ts';
import type { RedialOutcome } from '../../../src/ports/transport.ts';

interface Answer {
  readonly outcome: RedialOutcome;
  readonly dials: number;
  readonly afterMs: number;
}

/**
 * Redials a peer whose dials fail immediately. Virtual time advances when nothing else is pending.
 */
async function redialled(failures: readonly DialFailure[]): Promise<Answer> {
  let now = 0;
  let dials = 0;
  const timers: { readonly at: number; readonly callback: () => void }[] = [];
  const setTimer = (delayMs: number, callback: () => void): { cancel(): void } => {
    const timer = { at: now + delayMs, callback };
    timers.push(timer);
    return { cancel: () => void timers.splice(timers.indexOf(timer), 1) };
  };
  const table = {
    nextOrder: 0,
    bootIdOf: () => undefined,
    abortOlder() {},
    onHello: () => () => undefined,
  };
  const dial = (): Promise<{ failure: DialFailure }> =>
    Promise.resolve({ failure: failures[dials++] ?? failures.at(-1)! });
  const answers: RedialOutcome[] = [];
  const init = { clock: { setTimer }, table, confirm: () => Promise.resolve(false), dial };
  void redial(init, nodeId('peer'), 'boot').then((outcome) => answers.push(outcome));
  while (answers.length === 0) {
    await new Promise(setImmediate);
    const next = timers.toSorted((a, b) => a.at - b.at)[0];
    if (answers.length > 0 || next === undefined) continue;
    timers.splice(timers.indexOf(next), 1);
    now = next.at;
    next.callback();
  }
  assert.deepEqual(timers, [], 'no timer is left');
  return { outcome: answers[0]!, dials, afterMs: now };
}

test('detects a closed port on the first probe', async () => {
  assert.deepEqual(await redialled(['refused']), { outcome: 'refused', dials: 1, afterMs: 0 });
  assert.deepEqual(await redialled(['other-peer']), { outcome: 'rebooted', dials: 1, afterMs: 0 });
});

test('detects that a process has exited by probing again after a dropped connection', async () => {
  const answer = await redialled(['unreachable', 'key', 'refused']);
  assert.equal(answer.outcome, 'refused');
  assert.equal(answer.dials, 3);
  assert.ok(answer.afterMs < REDIAL_TIMEOUT_MS / 10, `after ${answer.afterMs} ms`);
});

test('stops probing an unreachable host', async () => {
  const { outcome, dials, afterMs } = await redialled(['unreachable']);
  assert.deepEqual({ outcome, afterMs }, { outcome: 'unreachable', afterMs: REDIAL_TIMEOUT_MS });
  assert.ok(dials < 10, `${dials} attempts`);
});
