/** Shows the pin checker a run that does not list one of its images (S87). */
import test from 'node:test';
import { PinChecker } from '../../../sim/checkers/files/pins.ts';
import { Ledger } from '../../../sim/ledger.ts';
import type { Execution } from '../../../src/ports/executor.ts';
import { module, succeeded, TestCell } from '../../core/cell/support/cells.ts';
import { CELL, entry, FakeNode, Reports } from './fakes.ts';

/** Completes a run whose module got the image `abc`, and whose record lists the image `listed`. */
function complete(listed: string): Reports {
  const [reports, ledger, cell] = [new Reports(), new Ledger(), new TestCell()];
  const checker = new PinChecker(reports.report, ledger);
  const node = Object.assign(new FakeNode('a'), { state: cell.state });
  const spec = module('build');
  const run = cell.state.runs.get(cell.submit([spec]))!;
  const fence = cell.claim(run.number, 0, cell.open('a'));
  const execution = { runId: run.runId, spec, fence, images: { tool: 'local/abc' } };
  ledger.onExecution!(execution as unknown as Execution, node.id);
  cell.result(run.number, 0, fence, succeeded());
  Object.assign(run, { images: [{ id: `sha256:${listed}` }] });
  const applied = { cell: CELL, entry: entry(cell.index, 1), command: undefined, reply: undefined };
  checker.applied({ ...applied, node, events: cell.events, first: true });
  return reports;
}

test('S87: reports a run that does not list the image of one of its results', () => {
  complete('abc').none();
  complete('def').only('S87');
});
