/** Goal: a link's speed is measured only while it has a backlog. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LINK_RATE_TTL_MS } from '../../../../src/runtime/blobs/limits.ts';
import { LinkRate } from '../../../../src/runtime/blobs/transfer/link-rate.ts';

const KIB = 1024;

/**
 * Simulates a link of `kibPerMs` whose queue is refilled whenever it holds less than `aheadKib`.
 */
function carried(kibPerMs: number, aheadKib: number, lookEveryMs: number): LinkRate {
  const line = new LinkRate();
  let queued = 0;
  for (let now = 0; now < 1000; now += lookEveryMs) {
    line.look(queued, now);
    while (queued < aheadKib * KIB) {
      line.sent(256 * KIB);
      queued += 256 * KIB;
    }
    queued = Math.max(0, queued - kibPerMs * KIB * lookEveryMs);
  }
  return line;
}

test('link throughput is measured while the send queue stays non-empty', () => {
  for (const kibPerMs of [1, 10, 100]) {
    const bytesPerMs = carried(kibPerMs, 1024, 5).bytesPerMs(1000);
    assert.ok(
      Math.abs(bytesPerMs - kibPerMs * KIB) < 0.1 * kibPerMs * KIB,
      `${bytesPerMs / KIB} of ${kibPerMs}`,
    );
  }
});

test('a link is not considered slow if its send queue empties between samples', () => {
  assert.equal(carried(1000, 1024, 5).bytesPerMs(1000), Infinity);
  assert.equal(carried(10, 256, 100).bytesPerMs(1000), Infinity);
});

test('occasional requests do not produce a throughput estimate, even if they overlap', () => {
  const line = new LinkRate();
  for (let now = 0; now < 10_000; now += 200) {
    line.look(0, now);
    line.sent(256 * KIB);
    line.look(256 * KIB, now);
  }
  assert.equal(line.bytesPerMs(10_000), Infinity);
});

test('a link throughput estimate expires if there are no new samples', () => {
  const line = carried(1, 1024, 5);
  assert.ok(line.bytesPerMs(1000 + LINK_RATE_TTL_MS / 2) < Infinity);
  assert.equal(line.bytesPerMs(1000 + LINK_RATE_TTL_MS), Infinity);
  assert.equal(line.bytesPerMs(1000), Infinity, 'for good');
});
