/**
 * Tests that modules with large inputs are placed by the sum of wait and transfer time. Waiting
 * for a busy node is bounded and blocks no other module.
 */
import { strict as assert } from 'node:assert';
import test from 'node:test';
import type {
  FilesRef,
  ModuleSpec,
  Outcome,
  ResultItem,
} from '../../../src/core/cell/spec/types.ts';
import { inputsHashOf } from '../../../src/core/cell/state/inputs.ts';
import { moduleAt } from '../../../src/core/cell/state/state.ts';
import { nodeId, type Cid, type RunNumber, type SessionId } from '../../../src/core/lib/ids.ts';
import { Explainer, type Explanation } from '../../../src/core/plan/explain/explain.ts';
import {
  BYTES_PER_SECOND_UNKNOWN,
  HOLDER_RECHECK_MS,
  HOLDER_WAIT_MS_MAX,
  HOLDER_WAITS_MAX,
} from '../../../src/core/plan/limits.ts';
import { module, succeeded } from '../cell/support/cells.ts';
import { offers, PlannedCell } from './planned-cell.ts';

const MIB = 1024 * 1024;
let files = 0;
const file = (size: number): FilesRef => ({
  kind: 'file',
  cid: `file-${++files}` as Cid,
  name: 'f',
  size,
  count: 1,
});
const maker = (name: string): ModuleSpec =>
  module(name, [], { files: { inputs: [], outputs: [{ name: 'f', pattern: 'f' }] } });
const taker = (name: string, needs: readonly number[]): ModuleSpec =>
  module(name, needs, {
    files: {
      inputs: needs.map((need) => ({ variable: `F${need}`, module: need, output: 'f' })),
      outputs: [],
    },
  });
const left = (size: number): Outcome => ({ ...succeeded(), files: { f: file(size) } });

function made(
  cell: PlannedCell,
  run: RunNumber,
  index: number,
  session: SessionId,
  node: string,
  size: number,
): void {
  assert.equal(
    cell.result(run, index, cell.claim(run, index, session), left(size), {
      holders: [nodeId(node)],
    }),
    'accepted',
  );
}

/** Three nodes of which `a` is the least used and `c` the most. */
function lab(): { cell: PlannedCell; sessions: Record<'a' | 'b' | 'c', SessionId> } {
  const cell = new PlannedCell();
  const sessions = {
    a: cell.open('a', { capabilities: { slots: 8 } }),
    b: cell.open('b', { capabilities: { slots: 4 } }),
    c: cell.open('c', { capabilities: { slots: 3 } }),
  };
  const filler = cell.submit([module('filler', [], { durationMs: 60_000 })]);
  cell.claim(filler, 0, sessions.c);
  return { cell, sessions };
}

test('the planner prefers the node with the most input data', () => {
  const { cell, sessions } = lab();
  const run = cell.submit([maker('x'), maker('y'), taker('both', [0, 1]), taker('second', [0, 1])]);
  made(cell, run, 0, sessions.b, 'b', 10 * MIB);
  made(cell, run, 1, sessions.c, 'c', 30 * MIB);
  assert.deepEqual(
    cell.plan().map((item) => item.session),
    [sessions.c, sessions.c],
  );
});

test('a module does not wait for the node with its inputs if transferring them is cheaper', () => {
  const { cell, sessions } = lab();
  const run = cell.submit([
    maker('x'),
    ...['one', 'two', 'three'].map((name) => ({ ...taker(name, [0]), durationMs: 60_000 })),
  ]);
  made(cell, run, 0, sessions.c, 'c', 100 * MIB);
  assert.deepEqual(
    cell.plan().map((item) => item.session),
    [sessions.c, sessions.c, sessions.a],
  );
  const small = lab();
  const other = small.cell.submit([maker('x'), taker('one', [0])]);
  made(small.cell, other, 0, small.sessions.c, 'c', MIB);
  assert.deepEqual(
    small.cell.plan().map((item) => item.session),
    [small.sessions.a],
  );
});

/** Node c has a file that takes so long to bring to b, and is full for a second. Node b is idle. */
function busy(
  moveMs: number,
  durationsMs: readonly number[],
): { cell: PlannedCell; sessions: Record<'b' | 'c', SessionId>; run: RunNumber } {
  const cell = new PlannedCell();
  const sessions = {
    b: cell.open('b', { capabilities: { slots: 2 } }),
    c: cell.open('c', { capabilities: { slots: 1 } }),
  };
  const run = cell.submit([
    maker('x'),
    ...durationsMs.map((durationMs, at) => ({ ...taker(`t${at}`, [0]), durationMs })),
  ]);
  made(cell, run, 0, sessions.c, 'c', (BYTES_PER_SECOND_UNKNOWN * moveMs) / 1000);
  cell.claim(cell.submit([module('filler', [], { durationMs: 1_000 })]), 0, sessions.c);
  return { cell, sessions, run };
}

const placed = (cell: PlannedCell, session: SessionId): string[] =>
  cell
    .plan()
    .filter((item) => item.session === session)
    .map((item) => cell.state.runs.get(item.run)!.spec.modules[item.module]!.name);

test('a module waits for a busy node that has its input if waiting is faster than a transfer', () => {
  for (const [moveMs, waits] of [
    [900, false],
    [1_000, false],
    [1_100, true],
  ] as const) {
    const { cell, sessions } = busy(moveMs, [10]);
    assert.deepEqual(placed(cell, sessions.b), waits ? [] : ['t0'], `${moveMs} ms`);
    assert.equal(
      cell.planner.nextWakeAt(cell.now),
      waits ? cell.now + HOLDER_RECHECK_MS : Infinity,
    );
  }
});

test('the estimated wait for a node includes the modules already queued for it', () => {
  const { cell, sessions } = busy(5_000, [6_000, 2_000, 1_000]);
  // Longest first: t0 after 1 s, and nobody else before 7 s; t2 finds the file where t1 brings it.
  assert.deepEqual(placed(cell, sessions.b), ['t1', 't2']);
});

test('waiting for data locality does not leave usable capacity idle', () => {
  const { cell, sessions, run } = busy(60_000, [10, 20]);
  const other = cell.submit([
    module('a', [], { durationMs: 5 }),
    module('b', [], { durationMs: 5 }),
    module('c', [], { durationMs: 5 }),
  ]);
  assert.deepEqual(
    cell.claimAll().map((item) => [item.run, item.session]),
    [
      [other, sessions.b],
      [other, sessions.b],
    ],
  );
  assert.deepEqual(
    [0, 1].map((at) => cell.module(run, 1 + at).phase),
    ['ready', 'ready'],
  );
});

test('freed capacity goes to the module that was waiting for it, not to later modules', () => {
  const { cell, sessions } = busy(60_000, [10, 20]);
  assert.deepEqual(cell.plan(), []);
  const filler = [...cell.state.sessions.get(sessions.c)!.claims.values()][0]!;
  cell.result(filler.run.number, 0, filler.fence, succeeded());
  cell.submit([module('late', [], { durationMs: 1 })]);
  assert.deepEqual(placed(cell, sessions.c), ['t1']);
});

test('the planner stops waiting for a busy node once the delay exceeds the transfer time', () => {
  const { cell, sessions } = busy(3_000, [10]);
  const [from] = [cell.now];
  for (const [afterMs, waits] of [
    [900, true],
    [2_000, true],
    [3_900, true],
    [4_001, false],
  ] as const) {
    cell.now = from + afterMs;
    assert.deepEqual(placed(cell, sessions.b), waits ? [] : ['t0'], `after ${afterMs} ms`);
  }
});

test('a module never waits longer than the time limit for the node that has its inputs', () => {
  const { cell, sessions } = busy(3_600_000, [10]);
  assert.deepEqual(cell.plan(), []);
  const first = cell.now;
  for (let n = 0; cell.now < first + HOLDER_WAIT_MS_MAX; n++) {
    assert.deepEqual(placed(cell, sessions.b), []);
    // Somebody of higher rank takes the room each time.
    const [running] = cell.state.sessions.get(sessions.c)!.claims.values();
    cell.result(running!.run.number, 0, running!.fence, succeeded());
    cell.claim(cell.submit([module('next', [], { durationMs: 59_000 })]), 0, sessions.c);
    cell.now = Math.min(cell.now + 60_000, first + HOLDER_WAIT_MS_MAX);
  }
  assert.deepEqual(placed(cell, sessions.b), ['t0']);
});

test('modules go to free nodes when too many are already waiting for data locality', () => {
  const { cell, sessions } = busy(
    3_600_000,
    Array.from({ length: HOLDER_WAITS_MAX + 2 }, () => 1),
  );
  assert.equal(placed(cell, sessions.b).length, 2);
  const few = busy(
    3_600_000,
    Array.from({ length: HOLDER_WAITS_MAX }, () => 1),
  );
  assert.deepEqual(placed(few.cell, few.sessions.b), []);
});

test('the planner prefers the node with the faster network when inputs must be transferred', () => {
  const { cell, sessions } = lab();
  const run = cell.submit([maker('x'), taker('one', [0])]);
  made(cell, run, 0, sessions.c, 'c', 100 * MIB);
  const blocker = cell.submit([
    module('p', [], { durationMs: 60_000 }),
    module('q', [], { durationMs: 60_000 }),
  ]);
  for (const index of [0, 1]) cell.claim(blocker, index, sessions.c);
  const speeds = { [sessions.a]: 50 * MIB, [sessions.b]: 200 * MIB };
  const sessionsWith = offers(cell.state).map((offer) => ({
    ...offer,
    bytesPerSecond: speeds[offer.session] ?? 0,
  }));
  assert.deepEqual(
    cell.plan(sessionsWith).map((item) => item.session),
    [sessions.b],
  );
});

test('an input counts as local to a node that is already scheduled to fetch it', () => {
  const { cell, sessions } = lab();
  const run = cell.submit([
    maker('x'),
    ...Array.from({ length: 5 }, (_, n) => ({ ...taker(`t${n}`, [0]), durationMs: 3_600_000 })),
  ]);
  made(cell, run, 0, sessions.c, 'c', 1000 * MIB);
  // Two on c; then one on a, which is emptier than b, and so all the others.
  assert.deepEqual(
    cell.claimAll().map((item) => item.session),
    [sessions.c, sessions.c, sessions.a, sessions.a, sessions.a],
  );
});

test("a module is placed on the node that has its input, even before the producer's result is committed", () => {
  const { cell, sessions } = lab();
  const run = cell.submit([maker('x'), taker('one', [0])]);
  const item: ResultItem = {
    run,
    module: 0,
    generation: 1,
    fence: cell.claim(run, 0, sessions.c),
    inputsHash: inputsHashOf(cell.state, run, 0),
    outcome: left(50 * MIB),
    holders: [nodeId('c')],
  };
  cell.planner.advance();
  cell.planner.resultsProposed(cell.state, [item]);
  assert.deepEqual(
    cell.plan().map(({ module: index, session }) => [index, session]),
    [[1, sessions.c]],
  );
});

test('`skein explain` shows how much input data each node would have to fetch', () => {
  const { cell, sessions } = lab();
  const run = cell.submit([maker('x'), taker('one', [0])]);
  made(cell, run, 0, sessions.c, 'c', 50 * MIB);
  const { nodes, placement } = new Explainer(cell.state).module(moduleAt(cell.state, run, 1)!);
  assert.deepEqual(
    nodes.map(({ node, text }) => [node, text.split('; ')[1]]),
    [
      ['node-a', 'would have to fetch 50 MiB of 50 MiB of input files'],
      ['node-b', 'would have to fetch 50 MiB of 50 MiB of input files'],
      ['node-c', 'already has all input files'],
    ],
  );
  assert.equal(placement, null, 'only who leads knows');
});

function explained(cell: PlannedCell, run: RunNumber, index: number): Explanation {
  return new Explainer(cell.state, {
    now: cell.now,
    placements: cell.planner.placements(cell.state, cell.now, offers(cell.state)),
  }).module(moduleAt(cell.state, run, index)!);
}

test("`skein explain` shows each node's estimated cost and why a node was chosen", () => {
  const { cell, sessions } = lab();
  const run = cell.submit([
    maker('x'),
    { ...taker('one', [0]), durationMs: 7_000 },
    module('small', [], { durationMs: 5 }),
  ]);
  made(cell, run, 0, sessions.c, 'c', 50 * MIB);
  const estimateAt = (node: string, bytesToMove: number, moveMs: number): unknown => ({
    node: `node-${node}`,
    nodeId: node,
    waitMs: 0,
    bytesToMove,
    bytesPerSecond: BYTES_PER_SECOND_UNKNOWN,
    moveMs,
    predictedMs: 7_000,
    slowness: 1,
    returnMs: 0,
    sumMs: 7_000 + moveMs,
  });
  const nodes = [
    estimateAt('c', 0, 0),
    estimateAt('a', 50 * MIB, 500),
    estimateAt('b', 50 * MIB, 500),
  ];
  const whyChosen = {
    node: 'node-c',
    nodeId: 'c',
    why: 'the module finishes soonest there: 7.0 s in total; next best is node-a with 7.5 s',
    waits: false,
    waitedMs: 0,
    inputBytes: 50 * MIB,
    nodes,
  };
  assert.deepEqual(explained(cell, run, 1).placement, whyChosen);
  assert.match(
    explained(cell, run, 2).placement!.why,
    /^it is the least loaded node with free capacity, and the module has no input files$/,
  );
  cell.claimAll();
  cell.now += 3_000;
  assert.deepEqual(explained(cell, run, 1).placement, whyChosen, 'as it was when it was claimed');
  assert.equal(explained(cell, run, 2).placement, null);
  const [fence] = [cell.module(run, 1).fence];
  cell.result(run, 1, fence, succeeded());
  assert.equal(explained(cell, run, 1).placement, null);
});

test('`skein explain` shows how long a module will wait for the node that has its inputs', () => {
  const { cell, run } = busy(60_000, [10]);
  cell.plan();
  cell.now += 400;
  const { summary, reasons, placement } = explained(cell, run, 1);
  assert.deepEqual(
    reasons.map(({ code }) => code),
    ['holder'],
  );
  assert.equal(
    summary,
    'waiting up to 10 min for node-c, which already has all inputs and should be free in about 0.6 s; another node would have to fetch them first',
  );
  assert.equal(
    placement!.why,
    'the module finishes soonest there: 0.6 s of waiting and no inputs to fetch; next best is node-b with 60 s',
  );
  assert.deepEqual([placement!.waits, placement!.waitedMs], [true, 400]);
  cell.now += HOLDER_WAIT_MS_MAX;
  assert.deepEqual(
    explained(cell, run, 1).reasons.map(({ code }) => code),
    ['soon'],
  );
});
