/** Tests the layout of a run's graph, of its matrix grids and of its failures. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { draw } from '../../../src/web/run/graph/geometry.ts';
import { matrixOf } from '../../../src/web/run/graph/matrix.ts';
import { RunModel } from '../../../src/web/run/run-model.ts';
import { failureGroups } from '../../../src/web/run/graph/failure-groups.ts';
import { tableOf } from '../support/run.ts';

test('the matrix view leaves excluded combinations empty and adds no axis for `include` values', () => {
  const matrix = matrixOf(['3.11, pg, x', '3.11, mysql, x', '3.12, mysql, y'])!;
  assert.deepEqual(matrix.columns, ['pg', 'mysql']);
  assert.deepEqual(matrix.rows, [
    { label: '3.11', cells: [0, 1] },
    { label: '3.12', cells: [undefined, 2] },
  ]);
});

test('a long matrix axis is laid out as rows', () => {
  const names = ['a', 'b'].flatMap((os) => [1, 2, 3, 4, 5, 6].map((shard) => `${os}, ${shard}`));
  assert.deepEqual(matrixOf(names)?.columns, ['a', 'b']);
});

test('the run graph does not draw a foreach list as a matrix', () => {
  assert.equal(matrixOf(['a', 'b', 'c']), undefined);
  assert.equal(matrixOf(['Doe, Jane', 'Roe, Ann', 'Poe, Ed']), undefined);
});

test('cards of different sizes stay within the run graph and do not overlap', () => {
  const sizes = [52, 300, 52, 90, 52].map((height) => ({ width: 100 + height, height }));
  for (const isDown of [false, true]) {
    const { boxes, width, height } = draw([[], [0], [0], [1], [2, 3]], sizes, isDown);
    for (const [index, a] of boxes.entries()) {
      assert.ok(a.x >= 0 && a.y >= 0 && a.x + a.width <= width + 1 && a.y + a.height <= height + 1);
      for (const b of boxes.slice(0, index))
        assert.ok(
          Math.max(a.x - b.x - b.width, b.x - a.x - a.width) > 0 ||
            Math.max(a.y - b.y - b.height, b.y - a.y - a.height) > 0,
        );
    }
  }
});

test('the earliest failure is listed first, even if a later one is more common', () => {
  const table = tableOf(
    [900, 800, 100].map((to) => ({ name: `m${to}`, phase: 'failed', from: 0, to })),
  );
  const failures = ['late', 'late', 'early'].map((tail, module) => ({
    module,
    tail,
    exitCode: 1,
    error: null,
    note: '',
  }));
  const groups = failureGroups(new RunModel({ ...table, failures }));
  assert.deepEqual(
    groups.map(({ modules }) => modules),
    [[2], [1, 0]],
  );
});
