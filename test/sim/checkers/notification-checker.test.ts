import assert from 'node:assert/strict';
import test from 'node:test';
import { NotificationChecker } from '../../../sim/checkers/automation/notifications.ts';
import type { Arrival } from '../../../sim/ports/notifier.ts';
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import { occasionKey } from '../../../src/core/cell/spec/occasion-key.ts';
import { createRow } from '../../../src/core/cell/tables/table.ts';
import { encodeValue } from '../../../src/core/cell/tables/values.ts';
import { progressOf } from '../../../src/features/triggers/core/occasions/progress.ts';
import { CELL, entry, FakeNode, Reports } from './fakes.ts';

/** Cancels a scheduled run without `spec.occasion`, and notifies a receiver that it was replaced. */
function notifiedAfter(cancelCode: string): string[] {
  const reports = new Reports();
  const checker = new NotificationChecker(reports.report);
  const node = new FakeNode('a');
  const { state } = node;
  const [kind, time] = ['schedule', 1000] as const;
  const history = [
    { kind, id: '1000', time, since: time, outcome: 'fired', run: 'r', detail: '' } as const,
  ];
  const progress = encodeValue('triggerProgress', { ...progressOf(state, 't'), history });
  createRow(state.tables.triggerProgress, 't', 'write', progress, 0);
  const run = {
    number: 1,
    requestKey: occasionKey('t', kind, '1000'),
    phase: 'cancelled',
    cancelCode,
    spec: { trigger: { kind, time } },
  } as RunRecord;
  const applied = { node, cell: CELL, entry: entry(1, 1), command: undefined, reply: undefined };
  checker.applied({ ...applied, events: [], first: true, inherited: [run] });
  const unstarted = { triggerId: 't', occasion: 'schedule 1000', cause: 'replaced' };
  const notification = { id: 'n', event: 'failure', unstarted };
  checker.arrived({ url: 'u', notification, reaction: { type: 'delivered' } } as Arrival);
  return reports.all;
}

test('S70: a run without an occasion may be reported as replaced, but only if it was', () => {
  assert.deepEqual(notifiedAfter('replaced'), []);
  assert.match(notifiedAfter('').join(), /^S70: .* which never happened$/);
});
