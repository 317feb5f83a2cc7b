/** The API, the queue, the command line and the web UI count the modules of a run alike. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { RunTracker } from '../../src/cli/client/following/tracker.ts';
import { LEVEL } from '../../src/core/cell/spec/level.ts';
import { finishedCount, isCounted } from '../../src/core/lib/module-counts.ts';
import { runToCompletion } from '../../src/core/lib/slice.ts';
import { presentRun, presentTable } from '../../src/http/views/runs.ts';
import { queueView } from '../../src/runtime/client/views/queue-view.ts';
import { runTable } from '../../src/runtime/client/views/run-table.ts';
import { runView } from '../../src/runtime/client/views/views.ts';
import { RunModel } from '../../src/web/run/run-model.ts';
import { failed, module, succeeded, TestCell } from '../core/cell/support/cells.ts';

test('all web UI views show the same module counts throughout a run with a fail-fast foreach', () => {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  const session = cell.open('a');
  const source = { type: 'list', values: [1, 2, 3, 4] } as const;
  const number = cell.submit([
    module('first'),
    module('each', [0], { foreach: { source, failFast: true, parallelMax: 0 } }),
    module('last', [1]),
  ]);
  const check = () => {
    const run = cell.state.runs.get(number)!;
    const view = presentRun(runView(cell.state, run, () => ''));
    const { total, succeeded: done, claimed: running, ...rest } = view.modules;
    const { ready, waiting } = rest;
    assert.equal(view.moduleList.filter(isCounted).length, total);
    assert.equal(finishedCount(view.modules) + running + ready + waiting, total);
    assert.deepEqual(queueView(cell.state, cell.now).modules, {
      waiting,
      ready,
      claimed: running,
      delayed: 0,
      completed: done,
      failed: rest.failed,
    });
    const tracker = new RunTracker(view);
    tracker.reconcile(view);
    assert.deepEqual(tracker.counts, {
      total,
      done: finishedCount(view.modules),
      running,
      ready,
      waiting,
    });
    const table = presentTable(runToCompletion((slice) => runTable(cell.state, run, slice)));
    assert.deepEqual(new RunModel(table).counts, { ...rest, done, running });
    return view.modules;
  };
  assert.equal(check().total, 3);
  cell.result(number, 0, cell.claim(number, 0, session), succeeded());
  assert.equal(check().total, 6);
  const fences = [3, 4, 5].map((item) => cell.claim(number, item, session));
  assert.equal(check().claimed, 3);
  cell.result(number, 3, fences[0]!, succeeded());
  cell.result(number, 4, fences[1]!, failed());
  assert.partialDeepStrictEqual(check(), { succeeded: 2, failed: 1, cancelled: 2, skipped: 1 });
});
