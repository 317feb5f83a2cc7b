/** Tests the columnar view of a run's modules. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { anyRequires } from '../../../../src/core/cell/spec/matching.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { Slice } from '../../../../src/core/lib/slice.ts';
import { newestSequence } from '../../../../src/runtime/client/events/event-feed.ts';
import { answerInSlices, answerQuery } from '../../../../src/runtime/client/queries.ts';
import { nodeWork } from '../../../../src/runtime/client/views/views.ts';
import { explain } from '../../../../src/core/plan/explain/explain.ts';
import { moduleLabel } from '../../../../src/core/plan/explain/format.ts';
import type { RunTable } from '../../../../src/runtime/api.ts';
import { failed, module, succeeded, TestCell } from '../../../core/cell/support/cells.ts';
import { list, over } from '../../../core/cell/support/foreach-cells.ts';

test("a run's module table matches the per-module details, and includes the output of failed modules", () => {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  const [first, second] = [cell.open('a'), cell.open('b')];
  const number = cell.submit([module('one'), module('two'), module('three', [0, 1])]);
  const run = cell.state.runs.get(number)!;
  cell.now += 100;
  cell.result(number, 0, cell.claim(number, 0, second), succeeded());
  cell.now += 100;
  cell.apply({
    type: 'release',
    claims: [{ run: number, module: 1, fence: cell.claim(number, 1, second) }],
    reason: 'lost',
  });
  cell.now += 100;
  const beginning = { filesMs: 30, beganMs: 40 };
  cell.result(number, 1, cell.claim(number, 1, first), { ...failed(), beginning });
  const table = answerQuery(cell.state, unused, 'table', run.shortId) as unknown as RunTable;
  assert.equal(table.sequence, newestSequence(cell.state));
  assert.equal(table.run.runId, run.runId);
  assert.deepEqual(table.nodes, ['node-b', 'node-a']);
  const { durationMs: _durationMs, ...columns } = table.modules;
  assert.deepEqual(columns, {
    name: ['one', 'two', 'three'],
    phase: ['succeeded', 'failed', 'skipped'],
    node: [0, 1, -1],
    attempt: [1, 1, 0],
    startedAfterMs: [100, 300, -1],
    readyAfterMs: [0, 200, -1],
    filesMs: [0, 30, 0],
    beganMs: [0, 40, 0],
    needs: [[], [], [0, 1]],
    itemOf: [-1, -1, -1],
    demand: [-1, -1, -1],
  });
  assert.deepEqual(table.past, {
    module: [1],
    node: [0],
    state: ['lost'],
    readyAfterMs: [0],
    startedAfterMs: [200],
    filesMs: [0],
    beganMs: [0],
    endedAfterMs: [200],
  });
  assert.deepEqual(
    table.failures.map(({ module: at, exitCode, tail }) => [at, exitCode, tail]),
    [[1, 1, 'last words']],
  );
});

test("a run's module table stores identical requirements only once", () => {
  const cell = new TestCell();
  cell.open('a');
  cell.open('b', { capabilities: { labels: { gpu: '' } } });
  const gpu = { ...anyRequires, labels: ['gpu'] };
  const number = cell.submit([
    module('plain'),
    module('wide', [], { requires: { ...anyRequires, cpu: 2 } }),
    module('send', [], { effectful: true }),
    module('draw-1', [], { requires: gpu }),
    module('draw-2', [], { requires: gpu }),
  ]);
  const { runId } = cell.state.runs.get(number)!;
  const table = answerQuery(cell.state, unused, 'table', runId) as unknown as RunTable;
  assert.deepEqual(table.modules.demand, [-1, 0, 1, 2, 2]);
  assert.deepEqual(table.nodes, ['node-b']);
  assert.deepEqual(table.demands, [
    { slots: 2, effectful: false, nodes: null },
    { slots: 1, effectful: true, nodes: null },
    { slots: 1, effectful: false, nodes: [0] },
  ]);
});

test("a run's module table includes item names where available", () => {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  cell.open('a');
  const matrix = list({ os: 'linux', node: 20 }, { os: 'mac', node: 22 });
  const number = cell.submit([module('one'), module('test', [], over(matrix))]);
  const { runId } = cell.state.runs.get(number)!;
  const table = answerQuery(cell.state, unused, 'table', runId) as unknown as RunTable;
  assert.deepEqual(table.modules.name, ['one', 'test', 'test[0]', 'test[1]']);
  assert.deepEqual(table.itemNames, [{ of: 1, names: ['linux, 20', 'mac, 22'] }]);
  const plain = cell.state.runs.get(cell.submit([module('one')]))!;
  assert.ok(!('itemNames' in Object(answerQuery(cell.state, unused, 'table', plain.runId))));
});

test('item names are shown for modules that are running or count against a concurrency limit', () => {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  const session = cell.open('a');
  const number = cell.submit([module('test', [], over(list('linux')))]);
  cell.claim(number, 1, session);
  const item = cell.module(number, 1);
  const [work] = nodeWork(cell.state, item.nodeId).modules;
  assert.deepEqual([work?.module, work?.title], ['test[0]', 'test (linux)']);
  assert.equal(moduleLabel(item), `${item.run.shortId}/test (linux)`);
});

test('a finished run still shows which modules were conditional or allowed to fail', () => {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  const session = cell.open('a');
  const condition = { text: 'failure()', under: 2, open: false };
  const number = cell.submit([
    module('lint', [], { continueOnError: true }),
    module('report', [0], { condition }),
  ]);
  cell.result(number, 0, cell.claim(number, 0, session), failed());
  const { runId, phase } = cell.state.runs.get(number)!;
  assert.equal(phase, 'succeeded');
  const table = answerQuery(cell.state, unused, 'table', runId) as unknown as RunTable;
  assert.deepEqual(table.terms, [
    { module: 0, continueOnError: true },
    { module: 1, if: 'failure()' },
  ]);
  assert.match(explain(cell.state, number, 0), /; this does not fail the run/);
});

test('an incrementally built module table shows the run as it was when it was requested', () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const number = cell.submit([module('one'), module('two')]);
  const run = cell.state.runs.get(number)!;
  const before = answerQuery(cell.state, unused, 'table', run.runId);
  const pieces = answerInSlices(cell.state, unused, 'table', run.runId, new Slice(0));
  assert.equal(pieces.next().done, false);
  cell.result(number, 1, cell.claim(number, 1, session), succeeded());
  let next = pieces.next();
  while (next.done !== true) next = pieces.next();
  assert.deepEqual(next.value, before);
});

function unused(): never {
  throw new Error('a table needs nothing but the state');
}
