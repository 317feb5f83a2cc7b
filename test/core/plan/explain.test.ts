/** Goal: every wait reason has an explanation with a remedy, and a status for each node. */
import { strict as assert } from 'node:assert';
import test from 'node:test';
import { ALL_STATUSES_MASK } from '../../../src/core/cell/spec/limits.ts';
import { succeed } from '../../../src/core/cell/successor.ts';
import { runToCompletion, Slice } from '../../../src/core/lib/slice.ts';
import {
  cellId,
  nodeId,
  type Cid,
  type RunNumber,
  type SessionId,
} from '../../../src/core/lib/ids.ts';
import {
  explain,
  Explainer,
  type Explanation,
  type ExplainInit,
} from '../../../src/core/plan/explain/explain.ts';
import type { SessionStatus } from '../../../src/core/plan/explain/nodes.ts';
import type { ModulePolicy, ModuleSpec, RunPolicy } from '../../../src/core/cell/spec/types.ts';
import { formatSpan } from '../../../src/core/text/duration.ts';
import { TestCell, failed, module, succeeded } from '../cell/support/cells.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';

const policy = (more: Partial<ModulePolicy>): { readonly policy: ModulePolicy } => ({
  policy: { priority: 0, limits: [], hedgeFactor: 0, ...more },
});
const mutex = (...keys: string[]): { readonly policy: ModulePolicy } =>
  policy({ limits: keys.map((key) => ({ key, max: 1 })) });

class Case {
  readonly cell = new TestCell();
  readonly run: RunNumber;

  constructor(modules: readonly ModuleSpec[], runPolicy: Partial<RunPolicy> = {}) {
    this.run = this.submit(modules, runPolicy);
  }

  submit(modules: readonly ModuleSpec[], runPolicy: Partial<RunPolicy> = {}): RunNumber {
    return this.cell.submit(modules, undefined, 'pipeline', runPolicy);
  }

  whole(index: number, init: ExplainInit = {}, run = this.run): Explanation {
    return new Explainer(this.cell.state, { now: this.cell.now, ...init }).module(
      this.cell.state.runs.get(run)!.modules[index]!,
    );
  }

  why(index: number, init: ExplainInit = {}, run = this.run): string {
    const { summary, reasons } = this.whole(index, init, run);
    assert.equal(summary, reasons.map(({ text }) => text).join('; '));
    assert.equal(summary, explain(this.cell.state, run, index, { now: this.cell.now, ...init }));
    return summary;
  }

  codes(index: number, init: ExplainInit = {}): string[] {
    return this.whole(index, init).reasons.map(({ code }) => code);
  }

  nodes(index: number, init: ExplainInit = {}, run = this.run): string[] {
    return this.whole(index, init, run).nodes.map(
      ({ node, verdict, text }) => `${node} ${verdict}: ${text}`,
    );
  }

  /** Without what only the leader knows: everybody answers. */
  outlook(changes: ReadonlyMap<SessionId, Partial<SessionStatus>> = new Map()): SessionStatus[] {
    return Array.from(this.cell.state.sessions.values(), ({ id, capabilities }) => ({
      session: id,
      slots: capabilities.slots,
      silentMs: 0,
      ...changes.get(id),
    }));
  }
}

test('`skein explain` lists running dependencies first, then ready ones, then the rest', () => {
  const at = new Case([
    module('a'),
    module('b'),
    module('c'),
    module('d', [1]),
    module('e', [2, 3, 1, 0]),
  ]);
  const session = at.cell.open('x');
  at.cell.result(at.run, 2, at.cell.claim(at.run, 2, session), succeeded());
  at.cell.claim(at.run, 0, session);
  at.cell.now += 200_000;
  assert.equal(at.why(4), 'waiting for a (running on node-x for 3 min), b (ready) and d');
  assert.deepEqual(at.codes(4), ['needs']);
  assert.equal(explain(at.cell.state, at.run, 9), '');
});

test('`skein explain` truncates a long list of dependencies', () => {
  const at = new Case([
    ...Array.from({ length: 8 }, (_, i) => module(`m${i}`)),
    module('all', [0, 1, 2, 3, 4, 5, 6, 7]),
  ]);
  at.cell.open('x');
  assert.equal(at.why(8), 'waiting for m0 (ready), m1 (ready), m2 (ready), m3 (ready) and 4 more');
});

test('`skein explain` reports the status of running and finished modules', () => {
  const at = new Case([module('a', [], { retry: { attempts: 3 } }), module('b'), module('c')]);
  const session = at.cell.open('x');
  at.cell.open('y');
  at.cell.claim(at.run, 0, session);
  at.cell.claim(at.run, 1, session);
  at.cell.now += 14_000;
  assert.equal(at.why(0), 'running on node-x for 14 s (attempt 1 of 3)');
  assert.deepEqual(at.nodes(0), ['node-x executes: running the module for 14 s']);
  assert.equal(
    at.why(1, { outlook: [{ session, slots: 4, silentMs: 8_000 }] }),
    'running on node-x for 14 s; node-x is not responding (last seen 8 s ago)',
  );
  at.cell.result(at.run, 2, at.cell.claim(at.run, 2, session), succeeded());
  assert.deepEqual([at.why(2), at.codes(2), at.nodes(2)], ['succeeded on node-x', ['ended'], []]);
});

test('`skein explain` reports that a module has a hedged execution', () => {
  const at = new Case([module('a', [], policy({ hedgeFactor: 2 })), module('b', [0])]);
  const [x, y] = [at.cell.open('x'), at.cell.open('y')];
  at.cell.claim(at.run, 0, x);
  at.cell.now += 180_000;
  at.cell.apply({ type: 'hedgeBatch', claims: [{ run: at.run, module: 0, session: y }] });
  at.cell.now += 9_000;
  assert.equal(at.why(0), 'running on node-x for 3 min and, as a second copy, on node-y for 9 s');
  assert.deepEqual(at.nodes(0), [
    'node-x executes: running the module for 3 min',
    'node-y executes: running a second copy for 9 s',
  ]);
  assert.equal(at.why(1), 'waiting for a (running on node-x for 3 min)');
});

test('`skein explain` reports why a module is retrying, failed, or was skipped or cancelled', () => {
  const at = new Case([
    module('a', [], { retry: { attempts: 2, backoffMs: 12_000 } }),
    module('b', [0]),
  ]);
  const session = at.cell.open('x');
  at.cell.result(at.run, 0, at.cell.claim(at.run, 0, session), failed());
  assert.equal(at.why(0), 'next attempt in 12 s (attempt 2 of 2, after MODULE_EXIT)');
  // Nothing is written while it waits, but time passes.
  assert.equal(
    at.why(0, { now: at.cell.now + 5_500 }),
    'next attempt in 7 s (attempt 2 of 2, after MODULE_EXIT)',
  );
  at.cell.now += 12_000;
  at.cell.result(at.run, 0, at.cell.claim(at.run, 0, session), failed());
  assert.deepEqual([at.why(0), at.why(1)], ['MODULE_EXIT; it failed', 'needs a, which failed']);
  const other = at.submit([module('c')]);
  at.cell.apply({ type: 'cancel', run: other, reason: 'no need' });
  assert.equal(at.why(0, {}, other), 'the run was cancelled: no need');
});

test('`skein explain` reports that a service is starting or has failed', () => {
  const at = new Case([module('a', [], { retry: { attempts: 2, backoffMs: 1_000, only: ['1'] } })]);
  const session = at.cell.open('x');
  const fence = at.cell.claim(at.run, 0, session);
  assert.equal(
    at.why(0, { progress: () => ({ awaitedService: 'db' }) }),
    'running on node-x for 0 s (attempt 1 of 2); its command has not started: waiting for service db to be ready',
  );
  assert.equal(at.why(0, { progress: () => ({}) }), 'running on node-x for 0 s (attempt 1 of 2)');
  const error = { code: 'MODULE_SERVICE', message: 'service db was not ready within 60 s' };
  const late = { ...failed(), exitCode: null, error };
  at.cell.result(at.run, 0, fence, late);
  assert.match(at.why(0), /^next attempt .*: service db .* 60 s, so the command did not start\)$/);
  at.cell.now += 1_000;
  at.cell.result(at.run, 0, at.cell.claim(at.run, 0, session), late);
  assert.equal(
    at.why(0),
    'MODULE_SERVICE; service db was not ready within 60 s, so the command did not start',
  );
});

test('`skein explain` reports that a timed-out module is in its grace period', () => {
  const action = { type: 'run', command: 'x' } as const;
  const at = new Case([{ ...module('a', [], { action, timeoutMs: 10_000 }), graceMs: 30_000 }]);
  at.cell.claim(at.run, 0, at.cell.open('x'));
  const after = (ms: number): string => at.why(0, { now: at.cell.now + ms });
  assert.equal(after(9_000), 'running on node-x for 9 s');
  assert.equal(
    after(14_000),
    'running on node-x for 14 s; exceeded its timeout of 10 s and was signalled to stop 4 s ago; it will be killed in 26 s, when its `grace` period of 30 s ends',
  );
  assert.match(
    after(41_000),
    /timeout of 10 s and was signalled to stop 31 s ago; its `grace` period of 30 s has ended$/,
  );
});

test('`skein explain` reports that a cancelled module holds its CPU during the grace period', () => {
  const at = new Case([module('a')]);
  const session = at.cell.open('x');
  const running = [{ run: at.run, module: 0, fence: at.cell.claim(at.run, 0, session) }];
  at.cell.apply({ type: 'cancel', run: at.run, reason: '' });
  at.cell.now += 3_000;
  const outlook = at.outlook(new Map([[session, { running, slots: 0 }]]));
  assert.equal(
    at.why(0, { outlook }),
    'the run was cancelled; was signalled to stop 3 s ago and is still running on node-x; it will be killed when its `grace` period ends',
  );
  assert.equal(at.why(0, { outlook: at.outlook() }), 'the run was cancelled');
  assert.deepEqual(at.nodes(0, { outlook }, at.submit([module('b')])), [
    'node-x closed: offers no slots right now: cpu is held by 1 cancelled module during the `grace` period',
  ]);
});

test('`skein explain` reports a pending `if`, retry conditions and a cache download', () => {
  const cache = {
    key: 'k',
    restoreKeys: [],
    paths: ['d'],
    policy: 'pull-push',
    when: 'on_success',
  } as const;
  const at = new Case([
    module('a', [], { retry: { attempts: 2, backoffMs: 1_000, only: ['1'] } }),
    { ...module('b', [0]), condition: { text: 'always()', under: ALL_STATUSES_MASK, open: false } },
    { ...module('c', [], { action: { type: 'run', command: 'x' } }), caches: [cache] },
  ]);
  const session = at.cell.open('x');
  at.cell.result(at.run, 0, at.cell.claim(at.run, 0, session), failed());
  assert.equal(
    at.why(0),
    'next attempt in 1 s (attempt 2 of 2, after exit code 1, which is listed in `retry.only`)',
  );
  assert.equal(at.why(1), 'waiting for a (ready); will then run if: always()');
  const fetching = new Set([at.cell.claim(at.run, 2, session)]);
  assert.match(
    at.why(2, { outlook: at.outlook(new Map([[session, { fetching }]])) }),
    /fetching inputs and caches on node-x/,
  );
});

test('`skein explain` reports whether the queue, the run or both are paused', () => {
  const at = new Case([module('a'), module('b', [0])]);
  at.cell.open('x');
  at.cell.apply({ type: 'runPause', run: at.run, on: true, reason: '' });
  at.cell.now += 5_000;
  at.cell.apply({ type: 'queuePause', on: true, reason: 'maintenance' });
  at.cell.now += 180_000;
  assert.equal(
    at.why(0),
    'the queue has been paused for 3 min (maintenance); the run has been paused for 3 min',
  );
  assert.equal(
    at.why(1),
    'waiting for a (ready); the queue has been paused for 3 min (maintenance); the run has been paused for 3 min',
  );
  assert.deepEqual(at.codes(0), ['queue-paused', 'run-paused']);
  assert.deepEqual(at.nodes(0), ['node-x room: has capacity (4 of 4 cpu free)']);
  at.cell.apply({ type: 'queuePause', on: false, reason: '' });
  assert.equal(at.why(0), 'the run has been paused for 3 min');
});

test('`skein explain` shows which module holds a mutex, on which node and for how long', () => {
  const at = new Case([
    module('a', [], mutex('nas')),
    module('b', [], mutex('nas', 'tape')),
    module('c', [], mutex('tape')),
  ]);
  const session = at.cell.open('x');
  const { shortId } = at.cell.state.runs.get(at.run)!;
  at.cell.claim(at.run, 0, session);
  at.cell.now += 14_000;
  assert.equal(at.why(1), `mutex nas is held by run ${shortId}/a on node-x for 14 s`);
  at.cell.claim(at.run, 2, session);
  assert.equal(
    at.why(1),
    `mutex nas is held by run ${shortId}/a on node-x for 14 s; mutex tape is held by run ${shortId}/c on node-x for 0 s`,
  );
  at.cell.apply({ type: 'cancel', run: at.run, reason: '' });
  const other = at.submit([module('d', [], mutex('nas'))]);
  assert.equal(
    at.why(0, {}, other),
    `mutex nas is held by run ${shortId}/a (still stopping on node-x)`,
  );
});

test('`skein explain` shows which modules are using a concurrency limit', () => {
  const licences = policy({ limits: [{ key: 'licences', max: 6 }] });
  const at = new Case(Array.from({ length: 7 }, (_, i) => module(`m${i}`, [], licences)));
  const sessions = [at.cell.open('x'), at.cell.open('y')];
  const { shortId } = at.cell.state.runs.get(at.run)!;
  for (let i = 0; i < 6; i++) at.cell.claim(at.run, i, sessions[i % 2]!);
  const holders = [0, 1, 2, 3]
    .map((i) => `run ${shortId}/m${i} on node-${i % 2 === 0 ? 'x' : 'y'} for 0 s`)
    .join(', ');
  assert.equal(at.why(6), `limit licences: 6 of 6 held by ${holders} and 2 more`);
  assert.deepEqual(at.codes(6), ['limit']);
});

test('`skein explain` reports that a run has reached its max-parallel limit', () => {
  const at = new Case([module('a'), module('b'), module('c')], { parallelMax: 2 });
  const session = at.cell.open('x');
  at.cell.claim(at.run, 0, session);
  assert.equal(at.why(2), 'about to be scheduled');
  at.cell.claim(at.run, 1, session);
  assert.equal(at.why(2), 'the run has reached its max-parallel limit of 2');
});

test('`skein explain` shows which wave is blocked and how many modules its barrier is waiting for', () => {
  const at = new Case([module('a'), module('b'), module('c', [0]), module('d', [2])], {
    barrier: 'wave',
  });
  const session = at.cell.open('x');
  at.cell.result(at.run, 0, at.cell.claim(at.run, 0, session), succeeded());
  assert.equal(at.why(2), 'waiting at the barrier for wave 2 of 3; wave 1 has 1 module left');
  assert.equal(
    at.why(3),
    'waiting for c; waiting at the barrier for wave 3 of 3; wave 1 has 1 module left',
  );
  at.cell.result(at.run, 1, at.cell.claim(at.run, 1, session), succeeded());
  assert.equal(at.why(2), 'about to be scheduled');
});

test('`skein explain` lists unmet requirements and the closest match when no node is eligible', () => {
  const at = new Case([
    module('a', [], { requires: { labels: ['gpu'], tools: { ffmpeg: '>=6' } } }),
    module('b', [0], { requires: { labels: ['gpu'] } }),
  ]);
  assert.equal(at.why(0), 'no node is connected');
  at.cell.open('x');
  assert.equal(
    at.why(0),
    'requires label gpu and tool ffmpeg >=6, which no online node has (closest match: node-x lacks label gpu and tool ffmpeg >=6)',
  );
  at.cell.open('b', { capabilities: { tools: { ffmpeg: '7.0' } } });
  assert.equal(
    at.why(0),
    'requires label gpu, which no online node has (closest match: node-b lacks label gpu)',
  );
  assert.equal(
    at.why(1),
    'waiting for a (ready); requires label gpu, which no online node has (closest match: node-b lacks label gpu)',
  );
  at.cell.open('c', { capabilities: { labels: { gpu: '' }, tools: { ffmpeg: '5.1' } } });
  assert.equal(
    at.why(0),
    'no online node meets all of its requirements (closest match: node-b lacks label gpu)',
  );
  assert.deepEqual(at.nodes(0), [
    'node-b unfit: lacks label gpu',
    'node-c unfit: lacks tool ffmpeg >=6 (has 5.1)',
    'node-x unfit: lacks label gpu and tool ffmpeg >=6',
  ]);
});

test('`skein explain` reports that a module is too large for every node', () => {
  const at = new Case([
    module('a', [], { requires: { cpu: 16 } }),
    module('b', [], { requires: { memory: 3 * 2 ** 30 } }),
    module('c'),
  ]);
  at.cell.open('x', { capabilities: { memory: 2 ** 31 } });
  assert.equal(
    at.why(0),
    'requires 16 cpu slots, which no online node has (closest match: node-x lacks 16 cpu slots (has 4))',
  );
  assert.equal(
    at.why(1),
    'requires 3 GiB of memory, which no online node has (closest match: node-x lacks 3 GiB of memory (has 2 GiB))',
  );
  at.cell.apply({ type: 'nodeDrain', node: nodeId('x'), on: true });
  at.cell.open('keeper', { capabilities: { slots: 0 } });
  assert.deepEqual(at.nodes(2), [
    'node-keeper unfit: has no cpu slots, so it does not run modules',
    'node-x drained: drained, so it accepts no new modules',
  ]);
});

test('`skein explain` reports that a module is waiting for CPU, memory or higher-priority modules', () => {
  const at = new Case([
    module('a', [], { requires: { cpu: 3, memory: 6_000 } }),
    module('b', [], { requires: { cpu: 2 } }),
    module('c', [], { requires: { memory: 4_000 } }),
    module('gpu', [], { requires: { cpu: 2, labels: ['gpu'] } }),
  ]);
  const x = at.cell.open('x', { capabilities: { memory: 8_192 } });
  assert.equal(at.why(1), 'about to be scheduled');
  at.cell.claim(at.run, 0, x);
  assert.equal(at.why(1), 'the only node, node-x, is full');
  assert.deepEqual(at.nodes(1), ['node-x full: full (3 of 4 cpu in use; needs 2)']);
  assert.deepEqual(at.nodes(2), [
    'node-x full: full (5.9 KiB of 8 KiB of memory in use; needs 3.9 KiB)',
  ]);
  const y = at.cell.open('y', { capabilities: { labels: { gpu: '' }, slots: 2 } });
  at.cell.claim(at.run, 1, y);
  assert.equal(at.why(3), 'the only matching node, node-y, is full');
  const urgent = at.submit(
    [module('u', [], { requires: { cpu: 2 } }), module('v', [], policy({ priority: 2 }))],
    { priority: 9 },
  );
  assert.equal(at.why(0, {}, urgent), 'all 2 nodes are full');
  assert.equal(
    at.why(3),
    'the only matching node, node-y, is full, and 1 module with higher priority will be scheduled first',
  );
  // Of the modules of higher priority none fits into the slot that is left on node-x.
  assert.deepEqual(at.nodes(1, {}, urgent), [
    'node-x room: has capacity (1 of 4 cpu free)',
    'node-y full: full (2 of 2 cpu in use; needs 1)',
  ]);
  at.submit([module('w'), module('held', [], mutex('nas')), module('later', [], mutex('nas'))]);
  assert.deepEqual(
    at.nodes(1, {}, urgent)[0],
    'node-x behind: has capacity, but 3 modules with higher priority will be scheduled first',
  );
  at.cell.apply({ type: 'queuePause', on: true, reason: '' });
  assert.deepEqual(at.nodes(1, {}, urgent)[0], 'node-x room: has capacity (1 of 4 cpu free)');
});

test('`skein explain` does not mention busy nodes if a module is blocked for another reason', () => {
  const at = new Case([module('a', [], mutex('nas')), module('b', [], mutex('nas'))]);
  at.cell.claim(at.run, 0, at.cell.open('x', { capabilities: { slots: 1 } }));
  assert.deepEqual(at.codes(1), ['limit']);
  assert.deepEqual(at.nodes(1), ['node-x full: full (1 of 1 cpu in use; needs 1)']);
});

test('`skein explain` reports that a node is drained, unresponsive, starting or stopping', () => {
  const at = new Case([module('a')]);
  const [x, y] = [at.cell.open('x'), at.cell.open('y')];
  const silent = (...ids: SessionId[]): { outlook: SessionStatus[] } => ({
    outlook: at.outlook(new Map(ids.map((id) => [id, { silentMs: 7_000 }]))),
  });
  assert.equal(at.why(0, silent(x)), 'about to be scheduled');
  assert.equal(at.why(0, silent(x, y)), 'all 2 nodes are not responding');
  assert.deepEqual(at.nodes(0, silent(x)), [
    'node-x silent: not responding (last seen 7 s ago)',
    'node-y room: has capacity (4 of 4 cpu free)',
  ]);
  assert.equal(
    at.why(0, { outlook: [] }),
    'all 2 nodes offer no slots right now (see `skein status`)',
  );
  assert.deepEqual(at.nodes(0, { outlook: at.outlook(new Map([[y, { slots: 0 }]])) }), [
    'node-x room: has capacity (4 of 4 cpu free)',
    'node-y closed: offers no slots right now: the node is starting, is stopping or has a problem',
  ]);
  at.cell.apply({ type: 'nodeDrain', node: nodeId('x'), on: true });
  assert.equal(at.why(0, silent(y)), 'the only matching node, node-y, is not responding');
  at.cell.apply({ type: 'nodeDrain', node: nodeId('y'), on: true });
  assert.deepEqual([at.why(0), at.codes(0)], ['all 2 nodes are drained', ['drained']]);
});

test("`skein explain` groups a run's ready modules by wait reason", () => {
  const at = new Case([
    module('a', [], mutex('nas')),
    module('b', [], mutex('nas')),
    module('c', [], mutex('nas')),
    module('d', [], { requires: { labels: ['gpu'] } }),
    module('e', [3]),
  ]);
  at.cell.claim(at.run, 0, at.cell.open('x'));
  const groups = runToCompletion((slice) =>
    new Explainer(at.cell.state).run(at.cell.state.runs.get(at.run)!, slice),
  );
  assert.deepEqual(
    groups.map(({ modules, count, reasons }) => [modules, count, reasons.map(({ code }) => code)]),
    [
      [['b', 'c'], 2, ['limit']],
      [['d'], 1, ['unfit']],
    ],
  );
  at.cell.apply({ type: 'cancel', run: at.run, reason: '' });
  assert.deepEqual(
    runToCompletion((slice) =>
      new Explainer(at.cell.state).run(at.cell.state.runs.get(at.run)!, slice),
    ),
    [],
  );
});

test("a run's wait report omits a module that is claimed while the report is being built", () => {
  const at = new Case([module('a'), module('b'), module('c')]);
  const run = at.cell.state.runs.get(at.run)!;
  const session = at.cell.open('x');
  const pieces = new Explainer(at.cell.state).run(run, new Slice(0));
  pieces.next();
  pieces.next();
  at.cell.claim(at.run, 0, session);
  let next = pieces.next();
  while (next.done !== true) next = pieces.next();
  assert.deepEqual(
    next.value.map(({ modules, count }) => [modules, count]),
    [[['b', 'c'], 2]],
  );
});

test('formats durations in a single unit', () => {
  assert.deepEqual([-5, 0, 14_900, 119_000, 120_000, 7_200_000, 200_000_000].map(formatSpan), [
    '0 s',
    '0 s',
    '14 s',
    '119 s',
    '2 min',
    '2 h',
    '2 d',
  ]);
});

test('`skein explain` reports that files are lost or being fetched, replicated or rebuilt', () => {
  const file = {
    kind: 'file',
    cid: 'bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy' as Cid,
    name: 'f',
    size: 1,
    count: 1,
  } as const;
  const outputs = [{ name: 'o', pattern: 'o' }];
  const at = new Case([
    module('split', [], { files: { inputs: [], outputs } }),
    module('join', [0], {
      files: { inputs: [{ variable: 'IN', module: 0, output: 'o' }], outputs: [] },
    }),
  ]);
  const { cell, run } = at;
  const [x, y] = [cell.open('x'), cell.open('y')];
  const fence = cell.claim(run, 0, x);
  const told = (more: Partial<SessionStatus>): ExplainInit => ({
    outlook: at.outlook(new Map([[x, more]])),
  });
  assert.equal(
    at.why(0, told({ fetching: new Set([fence]) })),
    'fetching inputs on node-x for 0 s',
  );
  assert.match(
    at.why(0, told({ awaitingCopies: new Set([fence]) })),
    /^finished on node-x; waiting for its artifacts to be replicated to another node$/,
  );
  cell.apply({ type: 'committing', session: x, fences: [fence] });
  assert.match(at.why(0), /^finished on node-x/, 'the log knows, too');
  assert.deepEqual(at.nodes(0), [
    'node-x executes: finished the module; its artifacts are being replicated',
  ]);
  assert.equal(at.why(1), 'waiting for split (its artifacts are being replicated)');
  cell.result(run, 0, fence, { ...succeeded(), files: { o: file } }, { holders: [nodeId('x')] });
  const taker = cell.claim(run, 1, y);
  cell.result(run, 1, taker, failed('INPUT_MISSING'));
  assert.match(at.why(1), /^an input was not found on any node; retrying in 2 s/);
  cell.apply({ type: 'sessionExpire', session: x, reason: 'silent' });
  assert.match(
    at.why(1),
    /needs the artifacts of split, which are stored on node-x \(offline\); if they stay unavailable, split will run again/,
  );
  cell.apply({ type: 'invalidate', items: [{ run, module: 0, generation: 1 }] });
  assert.match(
    at.why(0),
    /has to run for the 2nd time because all copies of its artifacts were lost/,
  );
  assert.match(at.why(1), /^waiting for split \(ready\)/);
});

test('`skein explain` suggests rejoining if an offline node rejects the handshake', () => {
  for (const yields of [false, true]) {
    const mail = new Case([module('mail', [], { effectful: true })]);
    mail.cell.open('a');
    succeed(mail.cell.state, {
      cellId: cellId('f'.repeat(32)),
      agreed: 0,
      absent: [nodeId('a')],
      yields,
      level: LEVEL,
    });
    const advice = mail.why(0, { isRejectedBy: (node) => node === nodeId('a') });
    assert.match(advice, /node-a is rejecting connections.*skein join/);
    assert.doesNotMatch(advice, /vouch|recover/);
    assert.match(mail.why(0, { isRejectedBy: () => false }), /vouch|recover/);
  }
});

test('`skein explain` quotes node names in the commands that it suggests', () => {
  const test = new Case([module('mail', [], { effectful: true })]);
  const { cell } = test;
  cell.open('a');
  succeed(cell.state, {
    cellId: cellId('ffeeddccbbaa99887766554433221100'),
    agreed: 0,
    absent: [nodeId('a')],
    yields: false,
    level: LEVEL,
  });
  assert.match(test.why(0), /if that node is off, confirm it with: skein node vouch node-a$/);
  cell.state.nodeNames.set(nodeId('a'), "anna's pc");
  assert.match(
    test.why(0),
    /if that node is off, confirm it with: skein node vouch 'anna'\\''s pc'$/,
  );
});

test('`skein explain` lists the offline nodes that could run a module', () => {
  const { cell, run } = new Case([module('a', [], { requires: { labels: ['gpu'] } })]);
  const { capabilities } = cell.state.sessions.get(cell.open('x'))!;
  cell.apply({ type: 'sessionExpire', session: cell.open('b'), reason: 'silent' });
  const why = (labels?: Record<string, string>): string =>
    explain(cell.state, run, 0, { capabilitiesOf: () => labels && { ...capabilities, labels } });
  assert.match(why({ gpu: '' }), /\(node-b could run it, but is offline\)$/);
  assert.match(why({}), /\(closest match: node-x lacks label gpu\)$/);
  // Without a beacon, the node's labels are unknown.
  assert.match(why(), /\(closest match: node-x lacks label gpu; node-b is offline\)$/);
});
