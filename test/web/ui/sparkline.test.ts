import assert from 'node:assert/strict';
import test from 'node:test';
import { areaPath, linePath, rangeOf } from '../../../src/web/ui/sparkline.ts';

test('a sparkline has gaps for missing samples and is clamped to its box', () => {
  assert.equal(linePath([null, 0.5, 1.7, null, -1, null]), 'M1 0.5L1 0.5L2 0M4 1L4 1');
  assert.equal(linePath([null, null]), '');
  assert.equal(areaPath([null, 0.5, 1, null, 0]), 'M1 0.5L1 0.5L2 0V1H1ZM4 1L4 1V1H4Z');
});

test("a sparkline's range of values is formatted as text", () => {
  assert.deepEqual(
    [rangeOf([]), rangeOf([null, 0.123]), rangeOf([0.5, null, 0.1])],
    ['', '12 %', '10 to 50 %'],
  );
});
