/** Claims ahead in the reducer, the planner and the views. `sim/scenarios` covers whole clusters. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { fromSections, stateHash, toSections } from '../../../src/core/cell/snapshot/snapshot.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { runPolicy } from '../../../src/core/cell/spec/policy.ts';
import { isQueued } from '../../../src/core/cell/state/scheduling/queued-ahead.ts';
import { executionsOf } from '../../../src/core/cell/state/history/execution-history.ts';
import type { ModuleRecord } from '../../../src/core/cell/state/state.ts';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { Slice } from '../../../src/core/lib/slice.ts';
import { isVisibleEvent } from '../../../src/runtime/client/events/run-event.ts';
import { jobOf } from '../../../src/runtime/client/views/job-view.ts';
import { queueView } from '../../../src/runtime/client/views/queue-view.ts';
import { runTable } from '../../../src/runtime/client/views/run-table.ts';
import { runView } from '../../../src/runtime/client/views/views.ts';
import { ClaimDeadlines } from '../../../src/runtime/leader/claims/claim-deadlines.ts';
import { failed, hooks, module, succeeded, type ModuleSketch } from '../cell/support/cells.ts';
import { offers, PlannedCell } from './planned-cell.ts';

/** A list on a node of two slots. One item has been measured, and two are running. */
class Batch extends PlannedCell {
  readonly session;
  readonly run;

  constructor(durationMs = 200, sketch: ModuleSketch = {}, slots = 2, level = LEVEL) {
    super();
    this.apply({ type: 'level', level });
    this.session = this.open('a', { capabilities: { slots } });
    this.run = this.submit([module('each', [], { ...shortList(60), ...sketch })]);
    const [first] = this.claimAll();
    const { fence } = this.module(this.run, first!.module);
    this.result(this.run, first!.module, fence, succeeded({}, durationMs));
    this.claimAll();
  }

  /** Plans and applies claims ahead, and returns the recalled modules. */
  ahead(canQueue = true): readonly ModuleRecord[] {
    const sessions = offers(this.state).map((offer) => ({ ...offer, canQueue }));
    const { claims, recalls } = this.planner.planAhead(this.state, this.now, sessions, 1000);
    this.planner.proposed(claims);
    const reply = this.apply({ type: 'claimBatch', claims, ahead: true });
    assert.ok(reply.type === 'claims' && !reply.fences.includes(0));
    this.planner.settled(this.state, claims);
    return recalls;
  }

  get queued(): ModuleRecord[] {
    return this.state.runs.get(this.run)!.modules.filter(isQueued);
  }

  release(modules: readonly ModuleRecord[], reason: 'declined' | 'lost'): void {
    this.apply({ type: 'release', reason, claims: modules.map(claimOf) });
  }

  fenceAhead(index: number): number {
    const claims = [{ run: this.run, module: index, session: this.session }];
    const reply = this.apply({ type: 'claimBatch', claims, ahead: true });
    return reply.type === 'claims' ? reply.fences[0]! : -1;
  }
}

function claimOf({ run, index, fence }: ModuleRecord) {
  return { run: run.number, module: index, fence };
}

function filled(...given: ConstructorParameters<typeof Batch>): Batch {
  const cell = new Batch(...given);
  cell.ahead();
  return cell;
}

test('a queue holds 400 ms of work per slot, between 1 and 128 modules, and no long ones', () => {
  assert.deepEqual(
    [0, 40, 200, 300, 5000, 5001].map((ms) => filled(ms, shortList(300)).queued.length),
    [256, 20, 4, 4, 2, 0],
  );
  assert.equal(filled(200, { durationMs: 60_000 }).queued.length, 0);
});

test('at level 10, a queue holds 16 modules per slot', () => {
  const cell = filled(0, {}, 2, 10);
  assert.deepEqual([cell.queued.length, cell.fenceAhead(50)], [32, 0]);
});

test('a queue is sized for the modules that the memory of the node lets run at once', () => {
  assert.equal(filled(200, { requires: { memory: 5000 } }).queued.length, 2);
});

test('nothing is claimed ahead for a node that cannot queue, or from an old measurement', () => {
  const unable = new Batch();
  unable.ahead(false);
  const stale = new Batch();
  stale.now += 10_001;
  stale.apply({ type: 'release', reason: 'declined', claims: [] });
  stale.ahead();
  assert.deepEqual([unable.queued, stale.queued], [[], []]);
});

test('a node with more than 512 slots gets no queue', () => {
  const queuedOn = (slots: number) => {
    const cell = new Batch(200, shortList(600), slots);
    cell.ahead();
    return cell.queued.length;
  };
  assert.deepEqual([512, 513].map(queuedOn), [87, 0]);
});

test('the reducer refuses to queue exclusive or hedged modules, or to exceed the bound', () => {
  const sketches: ModuleSketch[] = [
    { effectful: true },
    { policy: { limits: [{ key: 'licence', max: 50 }] } },
    { policy: { hedgeFactor: 2 } },
  ];
  for (const sketch of sketches) assert.equal(filled(200, sketch).fenceAhead(50), 0);
  assert.notEqual(filled(200).fenceAhead(50), 0);
  assert.equal(filled(0).fenceAhead(50), 0);
});

test('a queued claim is shown as ready, and as running once its start is recorded', () => {
  const cell = filled();
  assert.deepEqual(cell.events.filter(isVisibleEvent), []);
  const first = cell.queued[0]!;
  const shown = () => {
    const view = runView(cell.state, first.run, () => '');
    const { phase, attempt, node, startedAt } = view.moduleList[first.index]!;
    return [phase, attempt, node, startedAt, view.modules.claimed, view.modules.ready];
  };
  assert.deepEqual(shown(), ['ready', 0, '', 0, 2, 57]);
  assert.deepEqual(queueView(cell.state, cell.now).slots, { total: 2, used: 2, free: 0 });
  cell.now += 100;
  for (const events of [1, 0]) {
    cell.apply({ type: 'start', starts: [{ ...claimOf(first), agoMs: 30 }] });
    assert.equal(cell.events.filter(isVisibleEvent).length, events);
    assert.deepEqual(shown(), ['running', 1, 'node-a', cell.now - 30, 3, 56]);
  }
});

test('a paused run does not show a claim as ready until its node has returned it', () => {
  const cell = filled();
  const { run, index } = cell.queued[0]!;
  const shown = () => runView(cell.state, run, () => '').moduleList[index]!.phase;
  cell.apply({ type: 'runPause', run: cell.run, on: true, reason: '' });
  assert.equal(shown(), 'claimed');
  cell.release(cell.ahead(), 'declined');
  assert.deepEqual([shown(), cell.queued], ['ready', []]);
});

test('a result proves the start of a queued claim, and a failure counts as its first attempt', () => {
  const cell = filled(200, { retry: { attempts: 1 } });
  const [good, bad] = cell.queued;
  cell.now += 500;
  cell.result(cell.run, good!.index, good!.fence, succeeded({}, 40));
  cell.result(cell.run, bad!.index, bad!.fence, failed());
  assert.deepEqual([good!.phase, good!.attempt, good!.startedAt], ['succeeded', 1, cell.now - 40]);
  assert.deepEqual([bad!.phase, bad!.attempt, bad!.failures], ['failed', 1, 1]);
});

test('the timeout of a queued claim begins with its start', () => {
  const cell = filled(200, { timeoutMs: 1000 });
  const deadlines = new ClaimDeadlines();
  deadlines.rebuild(cell.state, 0);
  assert.equal(deadlines.due(cell.state, 3_600_000).length, 2);
});

test('a returned claim leaves no history and can be queued again, but a lost one cannot', () => {
  const cell = filled();
  const [returned, lost] = cell.queued;
  cell.release([returned!], 'declined');
  cell.release([lost!], 'lost');
  for (const one of [returned!, lost!])
    assert.deepEqual(
      [one.phase, one.attempt, one.losses, one.notBefore, executionsOf(one)],
      ['ready', 0, 0, 0, []],
    );
  assert.notEqual(cell.fenceAhead(returned!.index), 0);
  assert.equal(cell.fenceAhead(lost!.index), 0);
});

test('clients are told that a lost queued claim may have run, and that a returned one has not', () => {
  const cell = filled();
  const [returned, lost] = cell.queued;
  cell.release([returned!], 'declined');
  cell.release([lost!], 'lost');
  const { moduleList } = runView(cell.state, lost!.run, () => '');
  const earlier = [returned!, lost!].map(({ index }) => moduleList[index]!.earlierExecutions);
  assert.deepEqual(earlier, [0, 1]);
});

test('a view counts the requeue of a started claim, but not that of a queued one', () => {
  const cell = filled();
  const [queued] = cell.queued;
  const started = queued!.run.modules.find(
    (module) => module.phase === 'claimed' && !cell.queued.includes(module),
  )!;
  cell.release([queued!], 'declined');
  cell.release([started], 'declined');
  const { moduleList } = runView(cell.state, started.run, () => '');
  const requeues = [started, queued!].map(({ index }) => moduleList[index]!.requeues);
  assert.deepEqual(requeues, [1, undefined]);
});

test('the late result of a queued claim that was presumed lost still counts', () => {
  const cell = filled();
  const [idle, claimedAgain] = cell.queued;
  const claims = [idle!, claimedAgain!].map(claimOf);
  cell.release([idle!, claimedAgain!], 'lost');
  assert.notEqual(cell.claim(cell.run, claimedAgain!.index, cell.open('b')), 0);
  for (const { module: index, fence } of claims) {
    assert.equal(cell.result(cell.run, index, fence, succeeded()), 'accepted');
    assert.equal(cell.module(cell.run, index).attempt, 1);
  }
});

test('a start that is reported after a cancel is recorded, and other queued claims have none', () => {
  const cell = filled();
  const [started, waiting] = cell.queued;
  cell.now += 100;
  cell.apply({ type: 'cancel', run: cell.run, reason: '' });
  cell.apply({ type: 'start', starts: [{ ...claimOf(started!), agoMs: 10 }] });
  const ends = (index: number) => executionsOf(cell.module(cell.run, index)).map(({ end }) => end);
  assert.deepEqual([ends(started!.index), ends(waiting!.index)], [['stopped'], []]);
});

test('a new session keeps the claims that it lists as started, and requeues the others', () => {
  const cell = filled();
  const [started, dropped] = cell.queued;
  cell.open('a', { capabilities: { slots: 2 }, running: [claimOf(started!)] });
  assert.deepEqual([started!.phase, started!.attempt], ['claimed', 1]);
  assert.deepEqual([dropped!.phase, dropped!.attempt, dropped!.past], ['ready', 0, []]);
});

test('queued claims survive a snapshot, and a new leader can recall them', () => {
  const cell = filled();
  const hash = stateHash(cell.state);
  const { header, runs } = toSections(cell.state);
  cell.state = fromSections(
    header,
    runs.map((run) => run.encode()),
    hooks,
  );
  assert.equal(stateHash(cell.state), hash);
  cell.planner.rebuild(cell.state);
  cell.apply({ type: 'nodeDrain', node: nodeId('a'), on: true });
  assert.equal(cell.ahead().length, 4);
});

test('an idle node takes over the newest queued claims, as many as it can start', () => {
  const cell = filled(200, shortList(7));
  assert.deepEqual(cell.ahead(), []);
  cell.open('b', { capabilities: { slots: 3 } });
  assert.deepEqual(cell.claimAll(), []);
  assert.deepEqual(
    cell.ahead().map(({ item }) => item),
    [6, 5, 4],
  );
});

test('an idle node takes half of a queue of quick modules, if that is long or overdue', () => {
  const recalledFrom = (durationMs: number, afterMs: number): number => {
    const cell = filled(durationMs, shortList(43));
    cell.open('b', { capabilities: { slots: 2 } });
    cell.now += afterMs;
    return cell.ahead().length;
  };
  assert.deepEqual([recalledFrom(1, 1), recalledFrom(1, 400), recalledFrom(20, 1)], [0, 21, 21]);
});

function shortList(length: number): ModuleSketch {
  const values = Array.from({ length }, (_, at) => at);
  return { foreach: { source: { type: 'list', values }, failFast: false, parallelMax: 0 } };
}

test('queues yield to a module that needs a free slot, unless its priority is lower', () => {
  for (const [priority, recalls] of [
    [4, 0],
    [5, 4],
    [6, 4],
  ] as const) {
    const cell = filled();
    cell.submit([module('other')], undefined, 'other', { priority });
    cell.claimAll();
    const recalled = cell.ahead();
    assert.equal(recalled.length, recalls);
    cell.release(recalled, 'declined');
    cell.now += 1000;
    cell.ahead();
    assert.equal(cell.queued.length, 4 - recalls, 'the queue stays empty while the module waits');
  }
});

test('queues run empty for the retry of a short job, and are not recalled', () => {
  const cell = new Batch();
  cell.apply({ type: 'cancel', run: cell.run, reason: '' });
  const retry = { attempts: 2, backoffMs: 0, factor: 1, jitter: false, capMs: 0 };
  for (let job = 0; job < 200; job++) cell.submit([module('job', [], { retry })]);
  const { claims } = cell.state.sessions.get(cell.session)!;
  const endOldest = (outcome = succeeded({}, 100)): ModuleRecord => {
    const [oldest] = claims.values();
    cell.result(oldest!.run.number, 0, oldest!.fence, outcome);
    cell.now += 100;
    cell.claimAll();
    assert.deepEqual(cell.ahead(), []);
    return oldest!;
  };
  cell.claimAll();
  for (let ended = 0; ended < 5; ended++) endOldest();
  const depth = claims.size;
  assert.ok(depth > 4);
  const retried = endOldest(failed());
  for (let ended = 0; retried.phase === 'ready'; ended++) {
    assert.ok(ended < depth, 'later jobs have overtaken the retry');
    endOldest();
  }
  assert.deepEqual([retried.phase, retried.attempt], ['claimed', 2]);
});

test('nothing is queued in front of a run of a higher priority that is being committed', () => {
  const cell = new Batch();
  const propose = (priority: number, sketch: ModuleSketch = {}) => {
    const { spec } = cell.state.runs.get(cell.run)!;
    const policy = { ...runPolicy(spec), priority };
    return cell.planner.runProposed({ ...spec, policy, modules: [module('new', [], sketch)] });
  };
  propose(4);
  propose(5);
  propose(6, { requires: { labels: ['far'] } });
  const queued = [propose(6), propose(6)].map((settle) => {
    settle();
    cell.ahead();
    return cell.queued.length;
  });
  assert.deepEqual(queued, [0, 4]);
});

test('queues do not yield to a module that their node could not run', () => {
  const cell = filled();
  cell.submit([module('other', [], { requires: { labels: ['far'] } })], undefined, 'other');
  cell.claimAll();
  assert.deepEqual(cell.ahead(), []);
});

test('a queue is recalled when the running modules turn out to be long', () => {
  const cell = filled();
  cell.now += 5001;
  assert.equal(cell.ahead().length, 4);
});

test('the run table and the job view name no node for a queued claim', () => {
  const cell = filled();
  const queued = cell.queued[0]!;
  const { run, index } = queued;
  const table = runTable(cell.state, run, new Slice(Infinity)).next().value!;
  assert.equal(table.modules.node[index], table.modules.node.at(-1));
  const spec = { ...run.spec, job: {} as NonNullable<typeof run.spec.job> };
  assert.equal(jobOf(cell.state, { ...run, spec, modules: [queued] }).job?.worker, '');
});

test('a backlog of short runs is claimed ahead, and an unmeasured one among them gets its turn', () => {
  const cell = new Batch();
  cell.apply({ type: 'cancel', run: cell.run, reason: '' });
  const long = { env: { LONG: '1' } };
  const runs = Array.from({ length: 400 }, (_, at) =>
    cell.submit([module('job', [], at === 100 ? long : {})]),
  );
  const { claims } = cell.state.sessions.get(cell.session)!;
  let [queuedMax, ended] = [0, 0];
  while (cell.module(runs[100]!, 0).phase === 'ready') {
    const [oldest] = claims.values();
    if (oldest !== undefined) cell.result(oldest.run.number, 0, oldest.fence, succeeded({}, 25));
    cell.claimAll();
    cell.release(cell.ahead(), 'declined');
    queuedMax = Math.max(queuedMax, [...claims.values()].filter(isQueued).length);
    assert.ok(++ended <= 101, 'later runs have overtaken the long one');
  }
  // The two that are running count as queued, because their starts are not reported here.
  assert.equal(queuedMax, 2 + 32);
  assert.equal(isQueued(cell.module(runs[100]!, 0)), false);
});
