import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Kernel, Process } from '../../../../sim/kernel/kernel.ts';
import { CloneProbe } from '../../../../src/io/libp2p/discovery/clone-probe.ts';

/** Reports one address, and returns the seconds of the next 100 at which it is dialled. */
async function dialTimes(verdictAtDial: number, stopAtSecond = Infinity): Promise<number[]> {
  const kernel = new Kernel();
  const times: number[] = [];
  const probe = new CloneProbe({
    clock: new Process(kernel, 'probe'),
    isOwn: () => false,
    dial: async () => times.push(kernel.now / 1000) === verdictAtDial,
  });
  probe.reported(['/ip4/127.0.0.1/tcp/9000']);
  for (let second = 1; second <= 100; second += 1) {
    await nextTurn();
    if (second === stopAtSecond) probe.stop();
    kernel.run(second * 1000);
  }
  return times;
}

test('a check for a clone is repeated soon, until it reaches a verdict', async () => {
  assert.deepEqual(await dialTimes(1), [0]);
  assert.deepEqual(await dialTimes(3), [0, 2, 6]);
});

test('the repeats end after a minute, or when the transport stops', async () => {
  assert.deepEqual(await dialTimes(Infinity), [0, 2, 6, 14, 30]);
  assert.deepEqual(await dialTimes(Infinity, 4), [0, 2]);
});
