/** Tests the model and the axes of the Results tab. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { scaleOf, tickText } from '../../../src/web/run/results/scale.ts';
import {
  filtered,
  orderOf,
  pivotOf,
  sorted,
  sweepOf,
  type Row,
} from '../../../src/web/run/results/sweep.ts';

const rows = (
  [
    [0.1, 8, { accuracy: '0.5', val_loss: 'nan' }],
    [0.01, 8, { accuracy: '0.9', val_loss: '10' }],
    [0.1, 80, {}],
    [0.01, 80, { accuracy: '0.7', val_loss: '9' }],
  ] as const
).map(([lr, batch, values], index): Row => ({
  module: 'train',
  name: `train[${index}]`,
  phase: 'succeeded',
  durationMs: 1,
  item: { lr, batch, seed: 1 },
  values,
  valuesDropped: false,
}));
const sweep = sweepOf({ runId: 'run', itemKeys: ['lr', 'batch', 'seed'], rows }, '');
const indexes = (list: readonly Row[]): number[] => list.map((row) => rows.indexOf(row));

test('parameter sweep results are sorted best first, with non-numeric values last', () => {
  assert.deepEqual(indexes(sorted(rows, orderOf(sweep, '', ''))), [3, 1, 0, 2]);
  assert.deepEqual(indexes(sorted(rows, orderOf(sweep, 'val_loss', 'desc'))), [1, 3, 0, 2]);
  assert.deepEqual(indexes(sorted(rows, orderOf(sweep, 'accuracy', ''))), [1, 3, 0, 2]);
});

test('filtering parameter sweep results by column matches only whole values', () => {
  assert.deepEqual(indexes(filtered(sweep, 'batch=8')), [0, 1]);
  assert.deepEqual(indexes(filtered(sweep, ' NaN batch=8')), [0]);
});

test('a parameter sweep plot groups its series by the other parameters that vary', () => {
  const { values, series } = pivotOf(sweep.keys, rows, sweep.keys[0]!);
  assert.deepEqual(values, ['0.01', '0.1']);
  assert.deepEqual(
    series.map((one) => one.values),
    [['8'], ['80']],
  );
});

test('rows that the x axis tells apart form one series', () => {
  const { series } = pivotOf(sweep.keys, [rows[0]!, rows[3]!], sweep.keys[0]!);
  assert.deepEqual(series, [{ values: [], rows: [rows[0], rows[3]] }]);
});

test('a plot axis has ticks at round numbers and covers every value', () => {
  assert.equal(scaleOf([0.96, 1.69]).ticks.map(tickText).join(' '), '0.8 1 1.2 1.4 1.6 1.8');
  assert.equal(scaleOf([1e-4, 0.1], true).ticks.map(tickText).join(' '), '1e-4 0.001 0.01 0.1');
  for (const values of [[0], [5, 5], [-3, 7], [1e-12, 2e-12], [-1e308, 1e308]]) {
    const { shareOf } = scaleOf(values);
    assert.ok(
      values.every((value) => shareOf(value) >= 0 && shareOf(value) <= 1),
      String(values),
    );
  }
});
