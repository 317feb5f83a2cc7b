import assert from 'node:assert/strict';
import test from 'node:test';
import { realClock } from '../../src/io/clock.ts';
import { realRandom } from '../../src/io/random.ts';
import { clockConformance } from '../conformance/clock.ts';

clockConformance('real', () => ({
  clock: realClock(),
  pass: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
}));

test('a deferred callback runs after the current event and before the next one', async () => {
  const clock = realClock();
  const order: string[] = [];
  await new Promise<void>((resolve) => {
    setImmediate(() => {
      setImmediate(() => (order.push('next event'), resolve()));
      clock.defer(() => order.push('deferred'));
      order.push('event');
    });
  });
  assert.deepEqual(order, ['event', 'deferred', 'next event']);
});

test('the wall clock matches Date.now(), and random values are in range', () => {
  assert.ok(Math.abs(realClock().wall() - Date.now()) < 1000);
  const random = realRandom();
  for (let i = 0; i < 100; i++) {
    const value = random.float();
    assert.ok(value >= 0 && value < 1);
  }
  assert.equal(random.bytes(16).byteLength, 16);
  assert.notDeepEqual(random.bytes(16), random.bytes(16));
});

test('nested clock callbacks run in the same event loop iteration without starving other events', async () => {
  const clock = realClock();
  const order: string[] = [];
  let rounds = 0;
  const again = (): void => {
    rounds += 1;
    if (!order.includes('next event')) clock.settle(again);
  };
  await new Promise<void>((resolve) => {
    setImmediate(() => {
      clock.settle(() => {
        order.push('settled');
        clock.settle(() => order.push('settled after it'));
        clock.settle(again);
        setImmediate(() => (order.push('next event'), resolve()));
      });
      clock.defer(() => order.push('deferred'));
    });
  });
  assert.deepEqual(order, ['deferred', 'settled', 'settled after it', 'next event']);
  assert.ok(rounds > 1);
});

test('work scheduled at the end of an event loop iteration finishes before the next event', async () => {
  const clock = realClock();
  const order: string[] = [];
  await new Promise<void>((resolve) => {
    setTimeout(() => {
      clock.settle(() => order.push('settled'));
      setImmediate(() => {
        setImmediate(() => (order.push('next event'), resolve()));
        clock.defer(() => clock.settle(() => order.push('result')));
      });
    }, 1);
  });
  assert.deepEqual(order, ['settled', 'result', 'next event']);
});
