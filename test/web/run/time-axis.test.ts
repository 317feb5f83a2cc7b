/**
 * Tests that times and x positions convert both ways, including with zoom and collapsed idle
 * periods.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import fc from 'fast-check';
import { idleTimes, moved, TimeAxis, zoomed } from '../../../src/web/run/timeline/time-axis.ts';

const spans = fc
  .array(fc.integer({ min: 0, max: 100_000 }), { minLength: 0, maxLength: 12 })
  .map((ends) => {
    const sorted = [...new Set(ends)].toSorted((a, b) => a - b);
    return Array.from({ length: sorted.length >> 1 }, (_, i) => ({
      from: sorted[2 * i]!,
      to: sorted[2 * i + 1]!,
    }));
  });

test("the timeline's time scale is monotonic, fills the width and is invertible", () => {
  fc.assert(
    fc.property(spans, fc.integer({ min: 0, max: 50_000 }), (idle, from) => {
      const axis = new TimeAxis({ from, to: from + 40_000 }, 100, 1100, idle);
      let before = -Infinity;
      for (let at = from; at <= from + 40_000; at += 500) {
        const x = axis.xOf(at);
        assert.ok(x > before && x >= 100 - 1e-6 && x <= 1100 + 1e-6);
        assert.ok(Math.abs(axis.timeAt(x) - at) < 1);
        before = x;
      }
      assert.ok(Math.abs(axis.xOf(from + 40_000) - 1100) < 1e-6);
    }),
  );
});

test('the run timeline collapses an idle hour but not a short pause', () => {
  const [from, to] = [
    [0, 70_000, 3_700_000],
    [60_000, 130_000, 3_760_000],
  ] as const;
  const whole = { from: 0, to: 3_760_000 };
  const idle = idleTimes(whole, [0, 1, 2], (at) => ({ from: from[at]!, to: to[at]! }));
  assert.deepEqual(idle, [
    { from: 60_000, to: 70_000 },
    { from: 130_000, to: 3_700_000 },
  ]);
  const axis = new TimeAxis(whole, 0, 1000, idle);
  assert.equal(axis.folds.length, 1);
  assert.ok(axis.xOf(60_000) > 250);
});

test("zooming the timeline keeps the focal point fixed and stays within the run's duration", () => {
  const whole = { from: 1000, to: 9000 };
  const near = zoomed(whole, whole, 4, 3000);
  assert.deepEqual(near, { from: 2500, to: 4500 });
  assert.deepEqual(moved(near, whole, -5), { from: 1000, to: 3000 });
  assert.deepEqual(zoomed(near, whole, 0.01, 3000), whole);
});
