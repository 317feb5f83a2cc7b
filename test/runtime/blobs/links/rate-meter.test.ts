/** A link's capacity is told apart from the speed of its peers, and follows changes. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nodeId } from '../../../../src/core/lib/ids.ts';
import { RateMeter } from '../../../../src/runtime/blobs/links/rate-meter.ts';
import { slowLast } from '../../../../src/runtime/blobs/links/slow-nodes.ts';

/** Each step is one second of transfer, with its end in seconds. */
type Step = readonly [peer: string, megabytes: number, second: number];

const cases: readonly (readonly [title: string, steps: readonly Step[], rate: number])[] = [
  [
    'a slow peer does not make the link look slow',
    [
      ['a', 100, 1],
      ['b', 1, 10],
      ['b', 1, 20],
    ],
    100,
  ],
  [
    'concurrent transfers add up',
    [
      ['a', 3, 1],
      ['b', 3, 1],
    ],
    6,
  ],
  [
    'consecutive transfers do not add up',
    [
      ['a', 3, 1],
      ['b', 3, 2],
    ],
    3,
  ],
  [
    'one transfer shows that the link has slowed down',
    [
      ['a', 100, 1],
      ['b', 100, 2],
      ['a', 6, 10],
    ],
    6,
  ],
  [
    'a peer that slows down beside a fast one is to blame',
    [
      ['a', 100, 1],
      ['b', 100, 9],
      ['a', 1, 10],
    ],
    100,
  ],
];

for (const [title, steps, rate] of cases)
  test(title, () => {
    const meter = new RateMeter();
    for (const [peer, megabytes, second] of steps)
      meter.record(nodeId(peer), { bytes: megabytes * 1e6, ms: 1000 }, second * 1000);
    assert.equal(meter.bytesPerSecond, rate * 1e6);
  });

test('only a node that a copy would reach much later is passed over', () => {
  const rates: Record<string, number> = { far: 1e6, near: 50e6, unknown: 0, fast: 100e6 };
  const order = (bytes: number): string =>
    slowLast(Object.keys(rates).map(nodeId), bytes, (node) => rates[node]!).join(' ');
  assert.equal(order(1e9), 'near unknown fast far');
  assert.equal(order(1000), 'far near unknown fast');
});
