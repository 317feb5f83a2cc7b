/** Tests the API's views of the state. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { runToCompletion, Slice } from '../../../../src/core/lib/slice.ts';
import {
  lazyRunView,
  nodeWork,
  runView,
  runViewInSlices,
} from '../../../../src/runtime/client/views/views.ts';
import { module, succeeded, TestCell } from '../../../core/cell/support/cells.ts';
import { lazyRunResults, runResults } from '../../../../src/runtime/client/views/results.ts';
import { FrozenRun } from '../../../../src/core/cell/state/reading/frozen-run.ts';
import { over } from '../../../core/cell/support/foreach-cells.ts';

test("a module's status shows the execution that produced its result, not the latest claim", () => {
  const cell = new TestCell();
  const [first, second] = [cell.open('a'), cell.open('b')];
  const run = cell.submit([module('one')]);
  const earlier = cell.claim(run, 0, first);
  cell.apply({ type: 'release', claims: [{ run, module: 0, fence: earlier }], reason: 'lost' });
  const later = cell.claim(run, 0, second);
  assert.equal(cell.result(run, 0, earlier, succeeded()), 'accepted');
  const [view] = runView(cell.state, cell.state.runs.get(run)!, () => '').moduleList;
  assert.ok(earlier < later);
  assert.deepEqual([view?.fence, view?.node], [earlier, 'node-a']);
});

test('both executions of a hedged module appear in module and node status, with start times', () => {
  const cell = new TestCell();
  const [first, second] = [cell.open('a'), cell.open('b')];
  const run = cell.submit([
    module('one', [], { policy: { priority: 0, limits: [], hedgeFactor: 2 } }),
  ]);
  cell.claim(run, 0, first);
  cell.now += 5_000;
  cell.apply({ type: 'hedgeBatch', claims: [{ run, module: 0, session: second }] });
  const [view] = runView(cell.state, cell.state.runs.get(run)!, () => '').moduleList;
  assert.deepEqual(
    [view?.node, view?.startedAt, view?.copy?.node, view?.copy?.startedAt],
    ['node-a', cell.now - 5_000, 'node-b', cell.now],
  );
  assert.deepEqual(
    ['a', 'b', 'c'].map((node) =>
      nodeWork(cell.state, node).modules.map(({ module: name, startedAt }) => [name, startedAt]),
    ),
    [[['one', cell.now - 5_000]], [['one', cell.now]], []],
  );
});

test('a run status report stays consistent if the run ends while the report is being built', () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const number = cell.submit([module('one'), module('two'), module('three', [1])]);
  const run = cell.state.runs.get(number)!;
  const fences = [0, 1].map((index) => cell.claim(number, index, session));
  const explain = ({ phase }: { readonly phase: string }) => `is ${phase}`;
  const before = runView(cell.state, run, explain);
  const pieces = runViewInSlices(cell.state, run, explain, new Slice(0));
  assert.equal(pieces.next().done, false);
  for (const [index, fence] of fences.entries()) cell.result(number, index, fence, succeeded());
  cell.result(number, 2, cell.claim(number, 2, session), succeeded());
  assert.equal(run.phase, 'succeeded');
  let next = pieces.next();
  while (next.done !== true) next = pieces.next();
  // Explanations use the current state, in which this module is no longer blocked.
  const expected = before.moduleList.map((one) =>
    one.name === 'three' ? { ...one, note: '' } : one,
  );
  assert.deepEqual(next.value, { ...before, moduleList: expected });
});

test('the entries of lazy views show the run as it was, after it has been cancelled', () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const number = cell.submit([module('each', [], over({ type: 'list', values: ['x', 'y', 'z'] }))]);
  const run = cell.state.runs.get(number)!;
  const fence = cell.claim(number, 1, session);
  const before = {
    modules: runView(cell.state, run, () => '').moduleList,
    rows: runToCompletion((slice) => runResults(run, run.spec, slice)).rows,
  };
  const view = runToCompletion((slice) => lazyRunView(cell.state, run, () => '', slice));
  const results = runToCompletion((slice) => lazyRunResults(run, run.spec, slice));
  cell.result(number, 1, fence, succeeded({ n: 1 }));
  cell.apply({ type: 'cancel', run: number, reason: '' });
  assert.equal(run.phase, 'cancelled');
  assert.deepEqual({ modules: [...view.value.moduleList], rows: [...results.value.rows] }, before);
});

test('a reader of a run copies only the modules that change before it is closed', () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const number = cell.submit([module('early'), module('late'), module('idle')]);
  const run = cell.state.runs.get(number)!;
  const frozen = new FrozenRun(run);
  cell.claim(number, 0, session);
  frozen.close();
  cell.claim(number, 1, session);
  assert.deepEqual(
    frozen.run.modules.map((one, at) => one !== run.modules[at]),
    [true, false, false],
  );
});
