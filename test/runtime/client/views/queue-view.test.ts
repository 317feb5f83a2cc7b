/**
 * Goal: the queue view has correct counts, and lists paused runs, the longest-waiting module and
 * the holders of limits.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nodeId } from '../../../../src/core/lib/ids.ts';
import { queueView } from '../../../../src/runtime/client/views/queue-view.ts';
import {
  failed,
  module,
  spec,
  start,
  succeeded,
  TestCell,
  type ModuleSketch,
} from '../../../core/cell/support/cells.ts';

const own = (priority: number): ModuleSketch => ({
  policy: { priority, limits: [], hedgeFactor: 0 },
});
const holds = (...limits: { key: string; max: number }[]): ModuleSketch => ({
  policy: { priority: 0, limits, hedgeFactor: 0 },
});

test('the queue status reports an empty queue when there are no runs', () => {
  assert.deepEqual(queueView(new TestCell().state, start), {
    paused: null,
    runs: 0,
    pausedRunsCount: 0,
    pausedRuns: [],
    waitingRunsCount: 0,
    waitingRuns: [],
    modules: { waiting: 0, ready: 0, claimed: 0, delayed: 0, completed: 0, failed: 0 },
    priorities: [],
    oldest: null,
    slots: { total: 0, used: 0, free: 0 },
    limits: [],
    limitsCount: 0,
  });
});

test('the queue status lists runs waiting in a concurrency group, and the runs that block them', () => {
  const cell = new TestCell();
  const session = cell.open('x');
  const concurrency = { group: 'deploy', cancelInProgress: false, queue: 'max' } as const;
  const [first, second] = ['one', 'two'].map((requestKey) => {
    const command = { type: 'submit', requestKey, spec: { ...spec([module('a')]), concurrency } };
    const reply = cell.apply(command as never);
    assert.ok(reply.type === 'run');
    return cell.state.runs.get(reply.run)!;
  });
  const fence = cell.claim(first!.number, 0, session);
  const waits = (): string[] => {
    const view = queueView(cell.state, cell.now);
    assert.equal(view.waitingRunsCount, view.waitingRuns.length);
    return view.waitingRuns.map(({ shortId, waits: text }) => `${shortId} ${text}`);
  };
  assert.deepEqual(waits(), [
    `${second!.shortId} waiting for run ${first!.shortId} of concurrency group deploy`,
  ]);
  assert.deepEqual(queueView(cell.state, cell.now).waitingRuns[0]!.behind, {
    shortId: first!.shortId,
    kind: 'group',
    name: 'deploy',
  });
  cell.apply({ type: 'cancel', run: first!.number, reason: '' });
  assert.deepEqual(waits(), [
    `${second!.shortId} waiting for run ${first!.shortId} of concurrency group deploy, which is still stopping on node-x`,
  ]);
  cell.result(first!.number, 0, fence, failed('MODULE_CANCELLED'));
  assert.deepEqual(waits(), []);
});

test('the queue status counts unfinished modules by effective priority', () => {
  const cell = new TestCell();
  const x = cell.open('x');
  const plain = cell.submit([module('a'), module('b', [0])]);
  cell.submit([module('c'), module('d', [], own(10)), module('e', [1], own(1))], undefined, 'p', {
    priority: 8,
  });
  const done = cell.submit([module('z')]);
  cell.result(done, 0, cell.claim(done, 0, x), succeeded());
  cell.claim(plain, 0, x);
  const view = queueView(cell.state, cell.now);
  assert.deepEqual(
    [view.runs, view.modules],
    [2, { waiting: 2, ready: 2, claimed: 1, delayed: 0, completed: 1, failed: 0 }],
  );
  assert.deepEqual(view.priorities, [
    { priority: 10, waiting: 0, ready: 1, claimed: 0 },
    { priority: 8, waiting: 0, ready: 1, claimed: 0 },
    { priority: 5, waiting: 1, ready: 0, claimed: 1 },
    { priority: 1, waiting: 1, ready: 0, claimed: 0 },
  ]);
});

test('a module awaiting a retry counts as delayed, not failed', () => {
  const cell = new TestCell();
  const x = cell.open('x');
  const retry = { attempts: 2, backoffMs: 5_000, factor: 1, jitter: false, capMs: 5_000 };
  const run = cell.submit([module('a', [], { retry })]);
  const counts = (): unknown => {
    const { modules } = queueView(cell.state, cell.now);
    return [modules.ready, modules.delayed, modules.failed];
  };
  cell.result(run, 0, cell.claim(run, 0, x), failed());
  assert.deepEqual(counts(), [1, 1, 0]);
  cell.now += 5_000;
  assert.deepEqual(counts(), [1, 0, 0]);
  cell.result(run, 0, cell.claim(run, 0, x), failed());
  assert.deepEqual(counts(), [0, 0, 1]);
});

test('the oldest queued module is determined by its waiting time, not by the age of its run', () => {
  const cell = new TestCell();
  const x = cell.open('x');
  const first = cell.submit([module('a'), module('b', [0])]);
  cell.now += 1_000;
  cell.submit([module('c')]);
  cell.now += 1_000;
  cell.result(first, 0, cell.claim(first, 0, x), succeeded());
  assert.deepEqual(
    [queueView(cell.state, cell.now).oldest?.module, queueView(cell.state, cell.now).oldest?.since],
    ['c', start + 1_000],
  );
});

test('only the busy slots of a drained node count towards cluster capacity', () => {
  const cell = new TestCell();
  const x = cell.open('x');
  cell.open('y');
  const run = cell.submit([module('a', [], { requires: { cpu: 1.5 } })]);
  cell.claim(run, 0, x);
  assert.deepEqual(queueView(cell.state, cell.now).slots, { total: 8, used: 1.5, free: 6.5 });
  for (const node of ['x', 'y']) cell.apply({ type: 'nodeDrain', node: nodeId(node), on: true });
  assert.deepEqual(queueView(cell.state, cell.now).slots, { total: 1.5, used: 1.5, free: 0 });
});

test('the queue status lists pauses and the modules using each limit, even after their run is removed', () => {
  const cell = new TestCell();
  const x = cell.open('x');
  const run = cell.submit([
    module('a', [], holds({ key: 'nas', max: 1 }, { key: 'licences', max: 3 })),
    module('b', [], holds({ key: 'licences', max: 2 })),
    module('c'),
  ]);
  cell.claim(run, 0, x);
  cell.claim(run, 1, x);
  cell.now += 5_000;
  cell.apply({ type: 'runPause', run, on: true, reason: 'why not' });
  cell.apply({ type: 'queuePause', on: true, reason: '' });
  const { shortId, runId } = cell.state.runs.get(run)!;
  const view = queueView(cell.state, cell.now);
  assert.deepEqual(
    [view.paused, view.pausedRuns, view.pausedRunsCount],
    [
      { reason: '', at: cell.now },
      [{ runId, shortId, name: 'pipeline', paused: { reason: 'why not', at: cell.now } }],
      1,
    ],
  );
  const holder = (name: string): object => ({
    runId,
    module: name,
    node: 'node-x',
    text: `run ${shortId}/${name} on node-x for 5 s`,
    since: cell.now - 5_000,
  });
  assert.deepEqual(
    [view.limits, view.limitsCount],
    [
      [
        { key: 'licences', max: 3, held: 2, holders: [holder('a'), holder('b')] },
        { key: 'nas', max: 1, held: 1, holders: [holder('a')] },
      ],
      2,
    ],
  );
  cell.apply({ type: 'cancel', run, reason: '' });
  cell.apply({ type: 'retire', runs: [run] });
  assert.equal(cell.state.runs.has(run), false);
  assert.deepEqual(queueView(cell.state, cell.now).limits[1], {
    key: 'nas',
    max: 0,
    held: 1,
    holders: [
      {
        runId: '',
        module: '',
        node: 'node-x',
        text: 'a removed run that is still stopping on node-x',
      },
    ],
  });
});
