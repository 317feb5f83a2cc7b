/** Tests the layered graph layout: cards never overlap, and every edge points forward. */
import assert from 'node:assert/strict';
import test from 'node:test';
import fc from 'fast-check';
import { layOut } from '../../../src/web/run/graph/layers.ts';

test('the run graph lays out a chain of modules in a straight line', () => {
  const { cards, lines, layers, width } = layOut([[], [0], [1]]);
  assert.deepEqual(
    cards.map(({ layer, at }) => [layer, at]),
    [
      [0, 0.5],
      [1, 0.5],
      [2, 0.5],
    ],
  );
  assert.deepEqual([lines.length, layers, width], [2, 3, 1]);
});

test('the run graph omits transitive edges and routes long edges between cards', () => {
  assert.deepEqual(
    layOut([[], [0], [0, 1]]).lines.map(({ from, to }) => [from, to]),
    [
      [0, 1],
      [1, 2],
    ],
  );
  // The edges are 0 → 1 → 2 → 4, 3 → 4 and 0 → 5 → 4, so the edge from 5 crosses the layer of card
  // 2.
  const { cards, lines } = layOut([[], [0], [1], [], [2, 3, 5], [0]]);
  const long = lines.find(({ from, to }) => from === 5 && to === 4)!;
  assert.equal(long.through.length, 3);
  assert.ok(Math.abs(long.through[1]! - cards[2]!.at) > 0.5);
  assert.equal(cards[3]!.layer, 0, 'a root is in the first wave');
});

test('cards in the run graph never overlap, and edges point from dependencies to dependents', () => {
  const graphs = fc
    .array(fc.array(fc.nat(1000), { maxLength: 4 }), { minLength: 1, maxLength: 60 })
    .map((cards) =>
      cards.map((needs, card) =>
        card === 0 ? [] : [...new Set(needs.map((need) => need % card))],
      ),
    );
  fc.assert(
    fc.property(graphs, (needs) => {
      const { cards, lines, layers, width } = layOut(needs);
      for (const [card, list] of needs.entries())
        for (const need of list) assert.ok(cards[need]!.layer < cards[card]!.layer);
      for (const { from, to, through } of lines) {
        assert.ok(needs[to]!.includes(from));
        assert.equal(through.length, cards[to]!.layer - cards[from]!.layer + 1);
      }
      for (let layer = 0; layer < layers; layer++) {
        const spots = cards.filter((card) => card.layer === layer).map(({ at }) => at);
        for (const [index, at] of spots.toSorted((a, b) => a - b).entries())
          assert.ok(at >= index + 0.5 - 1e-9 && at <= width - 0.5 + 1e-9);
        const sorted = spots.toSorted((a, b) => a - b);
        for (const [index, at] of sorted.slice(1).entries()) assert.ok(at - sorted[index]! > 0.999);
      }
    }),
  );
});
