/** Tests which events of a large entry the leader's components receive. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { apply } from '../../../src/core/cell/cell.ts';
import { notableEvents } from '../../../src/runtime/leader/notable-events.ts';
import { module, TestCell } from '../../core/cell/support/cells.ts';
import { over } from '../../core/cell/support/foreach-cells.ts';

test('of the items of a cancelled list, only the claimed ones have notable events', () => {
  const cell = new TestCell();
  const values = Array.from({ length: 2000 }, (_, at) => at);
  const run = cell.submit([module('each', [], over({ type: 'list', values }))]);
  cell.claim(run, 7, cell.open('a'));
  const { state, now } = cell;
  const { events } = apply(state, state.appliedIndex + 1, { type: 'cancel', now, run, reason: '' });
  assert.deepEqual(
    notableEvents(state, events).map((event) =>
      event.type === 'module' ? event.module : event.type,
    ),
    [0, 'claimEnded', 7, 'runFinal'],
  );
});
