/** Tests the layout of the module grid. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Squares } from '../../../src/web/run/squares.ts';

test('a dense module grid draws adjacent squares of the same style as one rectangle', () => {
  const modules = Array.from({ length: 100_000 }, (_, module) => module);
  const squares = new Squares(modules, 1200);
  assert.equal(squares.isTight, true);
  const failed = squares.boxOf(70_000)!;
  const boxes = squares.boxesBy((module) => (module === 70_000 ? 1 : 0));
  assert.deepEqual(boxes.get(1), [failed]);
  const rest = boxes.get(0)!;
  assert.equal(rest.length, squares.height / squares.side + 1);
  const area = rest.reduce((sum, { width, height }) => sum + width * height, 0);
  assert.equal(area, 99_999 * squares.side ** 2);
});

test('the module grid draws large squares individually', () => {
  const squares = new Squares([3, 5, 8], 1200);
  assert.equal(squares.isTight, false);
  assert.deepEqual(
    squares.boxesBy(() => 0).get(0),
    [3, 5, 8].map((module) => squares.boxOf(module)!),
  );
});
