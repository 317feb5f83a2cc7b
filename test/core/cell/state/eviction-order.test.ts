/** Compares the order in which stored specs are evicted with a scan of all of them. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { SOURCES_BYTES_MAX } from '../../../../src/core/cell/spec/limits.ts';
import {
  EvictionOrder,
  type StoredSpec,
} from '../../../../src/core/cell/state/finished/eviction-order.ts';

function nextByScan(specs: readonly StoredSpec[]): number | undefined {
  const failedBytes = specs.reduce((sum, one) => sum + (one.hasFailed ? one.bytes : 0), 0);
  return specs
    .filter(({ hasFailed }) => !hasFailed || failedBytes >= SOURCES_BYTES_MAX / 2)
    .toSorted((a, b) => a.finishedAt - b.finishedAt || a.number - b.number)[0]?.number;
}

test('evicts the earliest run, and spares failures while they hold less than half', () => {
  const order = new EvictionOrder();
  const specs = new Map<number, StoredSpec>();
  const evicted = new Set<boolean>();
  for (let step = 0; step < 2000; step++) {
    // The multipliers scatter the numbers and times, as merges do.
    const [number, finishedAt] = [1 + ((step * 37) % 101), (step * 53) % 29];
    const spec = { number, finishedAt, hasFailed: step % 3 === 0, bytes: SOURCES_BYTES_MAX / 20 };
    specs.set(number, spec);
    order.add(spec);
    const next = nextByScan([...specs.values()]);
    assert.equal(order.next, next);
    if (specs.size <= 20) continue;
    evicted.add(specs.get(next!)!.hasFailed);
    specs.delete(next!);
    order.delete(next!);
  }
  assert.equal(evicted.size, 2);
});
