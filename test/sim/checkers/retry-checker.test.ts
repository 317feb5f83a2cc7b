/** Goal: S38 is reported exactly when a retry returns to the same node while another is idle. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { RetryChecker } from '../../../sim/checkers/scheduling/retries.ts';
import { failed, module, TestCell } from '../../core/cell/support/cells.ts';
import { FakeNode, Reports } from './fakes.ts';

function story(): {
  cell: TestCell;
  reports: Reports;
  plans: (to: string, slots?: number) => number;
} {
  const cell = new TestCell();
  const sessions = new Map(['a', 'b'].map((name) => [name, cell.open(name)]));
  const run = cell.submit([module('x', [], { retry: { attempts: 3, backoffMs: 0 } })]);
  cell.result(run, 0, cell.claim(run, 0, sessions.get('a')!), failed());
  const reports = new Reports();
  const node = new FakeNode('a');
  node.state = cell.state;
  const plans = (to: string, slots = 4): number => {
    const checker = new RetryChecker(reports.report, () => 0);
    const offers = [...sessions.values()].map((session) => ({ session, slots, load: 0 }));
    checker.planned(node, [{ run, module: 0, session: sessions.get(to)! }], offers);
    return reports.all.length;
  };
  return { cell, reports, plans };
}

test('the retry checker reports a retry on the same node while another node is idle', () => {
  const { plans } = story();
  assert.equal(plans('b'), 0);
  assert.equal(plans('a', 0), 0, 'nobody offers anything');
  assert.equal(plans('a'), 1);
});

test('the retry checker allows a retry on the same node if the other node is busy', () => {
  const { cell, plans } = story();
  const other = cell.submit([module('y')]);
  cell.claim(other, 0, cell.state.sessionOfNode.get('b' as never)!);
  assert.equal(plans('a'), 0);
});
