/** What every Clock must do. Run on the real one and on the simulated one. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Clock } from '../../src/ports/clock.ts';

export interface ClockHarness {
  readonly clock: Clock;
  /** Lets so much time pass, and what is due happen. */
  readonly pass: (ms: number) => Promise<void>;
}

export function clockConformance(kind: string, create: () => ClockHarness): void {
  const run = (name: string, body: (harness: ClockHarness) => Promise<void>): void => {
    test(`${kind} clock: ${name}`, () => body(create()));
  };

  run('a timer fires at its time or later, and not when cancelled', async ({ clock, pass }) => {
    const waited = new Map<number, number>();
    let cancelled = false;
    clock.setTimer(1, () => (cancelled = true)).cancel();
    for (const delayMs of [0, 0.3, 1.7, 5]) {
      const start = clock.now();
      clock.setTimer(delayMs, () => waited.set(delayMs, clock.now() - start));
    }
    for (let tries = 0; waited.size < 4 && tries < 100; tries += 1) await pass(10);
    assert.equal(waited.size, 4);
    for (const [delayMs, ms] of waited) assert.ok(ms >= delayMs, `${delayMs} ms came after ${ms}`);
    assert.equal(cancelled, false);
  });

  run('a very long delay does not fire at once', async ({ clock, pass }) => {
    let fired = false;
    const timer = clock.setTimer(2 ** 40, () => (fired = true));
    await pass(5);
    timer.cancel();
    assert.equal(fired, false);
  });

  run('runs deferred callbacks, then settle callbacks, then the next event', async (harness) => {
    const { clock, pass } = harness;
    const order: string[] = [];
    clock.setTimer(0, () => {
      clock.settle(() => order.push('settled'));
      clock.defer(() => order.push('deferred'));
      order.push('event');
    });
    for (let tries = 0; order.length < 3 && tries < 100; tries += 1) await pass(1);
    assert.deepEqual(order, ['event', 'deferred', 'settled']);
  });

  run('both clocks advance while awake, and no suspend is counted', async ({ clock, pass }) => {
    const before = { now: clock.now(), wall: clock.wall(), slept: clock.slept() };
    await pass(30);
    assert.ok(clock.now() - before.now >= 29);
    assert.ok(clock.wall() > before.wall);
    // Where the machine tells its time of sleep in whole seconds, less than one comes and goes.
    assert.ok(Math.abs(clock.slept() - before.slept) < 1000);
  });
}
