/** Tests that a drawn line of any length partitions the nodes on its two sides. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nodePositions, sidesOf } from '../../../src/web/simulator/node-positions.ts';

const places = nodePositions(5);

test('a short partition line drawn in the simulator is extended across the whole cluster', () => {
  const level = { from: { x: 0.4, y: 0.6 }, to: { x: 0.5, y: 0.6 } };
  assert.deepEqual(sidesOf(places, level), [
    [0, 1, 4],
    [2, 3],
  ]);
  const alone = { from: { x: 0.3, y: 0.1 }, to: { x: 0.7, y: 0.1 } };
  assert.deepEqual(sidesOf(places, alone)?.[0], [0]);
});

test('a line drawn outside the cluster in the simulator creates no partition', () => {
  assert.equal(sidesOf(places, { from: { x: -0.1, y: 0 }, to: { x: -0.1, y: 1 } }), undefined);
  assert.equal(
    sidesOf(nodePositions(1), { from: { x: 0.1, y: 0 }, to: { x: 0.1, y: 1 } }),
    undefined,
  );
});
