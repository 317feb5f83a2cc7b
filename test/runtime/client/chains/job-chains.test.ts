/** Finds the chains of failed jobs, of which an outage leaves thousands. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Slice } from '../../../../src/core/lib/slice.ts';
import { memberOf, othersOf, type Member } from '../../../../src/runtime/client/chains/chain.ts';
import { BacklogCell } from '../../../core/cell/support/backlog-cell.ts';
import { failed } from '../../../core/cell/support/cells.ts';

test('the chain of a job without reruns costs one visit to each run', () => {
  const cell = new BacklogCell();
  const [alone, repaired] = Array.from({ length: 20 }, (_, at) => {
    const { run } = cell.start();
    cell.finish(run, failed());
    if (at > 0)
      cell.apply({ type: 'rerun', requestKey: `r${at}`, run, failedOnly: true, modules: [] });
    return run;
  });
  const find = (run: number, steps: number): Member | undefined =>
    memberOf(cell.state, cell.state.runs.get(run)!, new Slice(steps)).next().value;
  assert.deepEqual(othersOf(find(alone!, cell.state.runs.size + 1)!), []);
  assert.equal(othersOf(find(repaired!, Infinity)!).length, 1);
  // The table keeps only the latest links.
  cell.state.tables.runReruns.rows.clear();
  assert.equal(othersOf(find(repaired!, Infinity)!).length, 1);
});
