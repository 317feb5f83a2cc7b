/** Goal: two records of one trigger occasion are combined into the same entry in either order. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { progressOf } from '../../../../src/features/triggers/core/occasions/progress.ts';
import { record } from '../../../../src/features/triggers/core/progress.ts';
import { TestCell } from '../../../core/cell/support/cells.ts';

test('keeps the newest record of a webhook delivery despite decades of clock skew', () => {
  const times = [Date.UTC(1995, 0), Date.UTC(2026, 0)];
  const delivery = { kind: 'webhook', id: '5', outcome: 'fired', run: 'abcd', detail: '' } as const;
  for (const order of [times, times.toReversed()]) {
    const { state } = new TestCell();
    for (const time of order) record(state, 'backup', { ...delivery, time, since: time });
    assert.deepEqual(
      progressOf(state, 'backup').history.map(({ time }) => time),
      [times[1]],
    );
  }
});
