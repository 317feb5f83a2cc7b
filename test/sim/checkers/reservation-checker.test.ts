/** Tests S33: capacity must be released exactly once. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { ReservationChecker } from '../../../sim/checkers/scheduling/reservations.ts';
import { TestCell, module } from '../../core/cell/support/cells.ts';
import { CELL, entry, FakeNode, Reports } from './fakes.ts';

test('S33: the resources reserved for a session equal the total required by its claims', () => {
  for (const wrong of [-1, 0, 1]) {
    const cell = new TestCell();
    const session = cell.open('a');
    const run = cell.submit([module('x', [], { requires: { memory: 1_000 } }), module('y')]);
    const fence = cell.claim(run, 0, session);
    cell.claim(run, 1, session);
    cell.apply({ type: 'committing', session, fences: [fence] });
    const node = new FakeNode('a');
    node.state = cell.state;
    const reports = new Reports();
    const checker = new ReservationChecker(reports.report);
    Object.assign(cell.state.sessions.get(session)!, { memoryUsed: wrong * 1_000 });
    checker.applied({
      node,
      cell: CELL,
      entry: entry(9, 1),
      command: undefined,
      reply: undefined,
      events: cell.events,
      first: true,
    });
    assert.equal(checker.freed, 1);
    if (wrong === 0) reports.none();
    else reports.only('S33');
  }
});
