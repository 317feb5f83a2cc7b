/**
 * Goal: merging the sides of a partition loses no acknowledged write and repeats no exclusive
 * module.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { findRun } from '../../../../src/core/cell/state/accessors.ts';
import { answeredRun } from '../../../../src/core/cell/state/requests/requests.ts';
import { placeClaims } from '../../../../src/core/cell/rules/partitions/carried-claims.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { ALL_STATUSES_MASK } from '../../../../src/core/cell/spec/limits.ts';
import type { ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import { cellId, nodeId, type RunNumber, type SessionId } from '../../../../src/core/lib/ids.ts';
import { encodeSnapshotValue } from '../../../../src/protocol/snapshot-value-codec.ts';
import { cellName, failed, module, spec, succeeded, TestCell } from '../support/cells.ts';
import { copyOf, goOn, handOver, household, isWhole, successor } from '../support/halves.ts';

const stranger = cellId('aaaabbbbccccddddaaaabbbbccccdddd');

/** A cluster that has nothing to do with the others. */
function elsewhere(): TestCell {
  const cell = new TestCell(false);
  const founder = nodeId('z');
  cell.apply({ type: 'genesis', cellId: successor, clusterName: 'test', createdAt: 1, founder });
  return cell;
}

function announce(cell: TestCell, from = cellName, absent = ['a']): void {
  const bytes = encodeSnapshotValue(household(absent));
  cell.apply({ type: 'adopt', cell: from, key: 'cell', part: 0, parts: 1, bytes });
}

interface Halves {
  readonly there: TestCell;
  readonly here: TestCell;
  readonly a: SessionId;
  readonly b: SessionId;
  readonly run: RunNumber;
}

/** `there` is led by a; b goes on `here`. */
function parted(modules: readonly ModuleSpec[]): Halves {
  const there = new TestCell();
  const [a, b] = [there.open('a'), there.open('b')];
  const run = there.submit(modules, 'k');
  const here = copyOf(there);
  goOn(here, ['a'], { agreed: there.index });
  here.apply({ type: 'sessionExpire', session: a, reason: 'silent' });
  return { there, here, a, b, run };
}

function meet({ there, here }: Pick<Halves, 'there' | 'here'>): void {
  handOver(there.state, here);
  for (const to of ['over', 'gone'] as const) here.apply({ type: 'rival', cell: cellName, to });
  isWhole(here);
}

for (const [mine, theirs] of [
  [1, 2],
  [2, 1],
] as const)
  test(`two uncommitted runs with the same log index stay separate after a merge (${mine} and ${theirs} modules)`, () => {
    const there = new TestCell();
    there.open('a');
    const here = copyOf(there);
    const agreed = there.index;
    const some = (count: number): ModuleSpec[] =>
      Array.from({ length: count }, (_, at) => module(`m${at}`));
    const own = here.submit(some(mine), 'mine');
    const other = there.submit(some(theirs), 'theirs');
    assert.equal(own, other);
    const toldId = there.state.runs.get(other)!.runId;
    goOn(here, ['a'], { agreed });
    const again = copyOf(here);
    assert.notEqual(again.state.runs.get(own)!.runId, toldId);
    assert.equal(findRun(again.state, toldId)?.requestKey, 'mine', 'the old id leads to it');
    handOver(there.state, again);
    isWhole(again);
    const keys = [...again.state.runs.values()].map(({ requestKey }) => requestKey);
    assert.deepEqual(keys.sort(), ['mine', 'theirs']);
    assert.equal(findRun(again.state, toldId)?.requestKey, 'theirs');
  });

test("an imported run's old ID never shadows a local run, even on a second import", () => {
  const there = new TestCell();
  there.apply({ type: 'level', level: LEVEL });
  there.open('a');
  const [here, agreed] = [copyOf(there), there.index];
  here.submit([module('x')], 'mine');
  const { runId } = there.state.runs.get(there.submit([module('x')], 'theirs'))!;
  goOn(here, ['a'], { agreed });
  handOver(copyOf(here).state, there);
  goOn(here, ['a'], { name: stranger });
  handOver(here.state, there);
  assert.equal(findRun(there.state, runId)?.requestKey, 'theirs');
  isWhole(there);
});

test("an imported run's old ID never shadows a run submitted later", () => {
  const there = new TestCell();
  there.apply({ type: 'level', level: LEVEL });
  there.open('a');
  const [here, agreed] = [copyOf(there), there.index];
  const pad = (cell: TestCell): unknown =>
    cell.apply({ type: 'nodeDrain', node: nodeId('a'), on: false });
  while (here.index < agreed + 30) pad(here);
  const number = here.submit([module('x')], 'mine');
  goOn(here, ['a'], { agreed });
  handOver(here.state, there);
  while (there.index < number - 1) pad(there);
  assert.equal(there.submit([module('x')], 'theirs'), number);
  assert.equal(findRun(there.state, there.state.runs.get(number)!.runId)?.requestKey, 'theirs');
  isWhole(there);
});

test("request keys resolve to the right runs when an imported run has another run's old ID", () => {
  const there = new TestCell();
  there.apply({ type: 'level', level: LEVEL });
  there.open('a');
  const [here, agreed] = [copyOf(there), there.index];
  here.submit([module('x')], 'mine');
  there.submit([module('x')], 'theirs');
  goOn(here, ['a'], { agreed });
  handOver(there.state, here);
  for (const key of ['mine', 'theirs']) assert.equal(answeredRun(here.state, key)?.requestKey, key);
  isWhole(here);
});

test('a merge does not duplicate a run that the diverged cell did not know was committed', () => {
  const there = new TestCell();
  there.open('a');
  const agreed = there.index;
  const run = there.submit([module('x')], 'k');
  const half = copyOf(there);
  goOn(half, ['a'], { agreed });
  const here = copyOf(half);
  const toldId = here.state.runs.get(run)!.runId;
  handOver(here.state, there);
  assert.equal(there.state.runs.size, 1);
  assert.equal(findRun(there.state, toldId)?.number, run);
  isWhole(there);
});

test('if both sides of a partition continue an uncommitted run, the merge produces one run', () => {
  const first = new TestCell();
  first.open('a');
  const agreed = first.index;
  const copies = [copyOf(first), copyOf(first)];
  for (const copy of copies) copy.submit([module('x')], 'k');
  goOn(copies[0]!, ['a'], { agreed });
  goOn(copies[1]!, ['a'], { agreed, name: stranger });
  // Here the entry was something else.
  first.apply({ type: 'nodeDrain', node: nodeId('a'), on: true });
  first.apply({ type: 'nodeDrain', node: nodeId('a'), on: false });
  for (const copy of copies) handOver(copyOf(copy).state, first);
  assert.deepEqual(
    [...first.state.runs.values()].map(({ phase }) => phase),
    ['queued'],
  );
  isWhole(first);
});

test('the previous leader is still listed as absent despite its stale session', () => {
  const { here } = parted([module('x')]);
  here.open('b');
  announce(here, cellName, ['a', 'b']);
  assert.deepEqual(here.state.lineage.divergedCells.get(cellName)!.absent, [nodeId('a')]);
  const before = new TestCell();
  before.open('a');
  before.open('b');
  const copy = copyOf(before);
  goOn(copy, ['a']);
  announce(copy, cellName, ['a', 'b']);
  assert.deepEqual(copy.state.lineage.divergedCells.get(cellName)!.absent, [nodeId('a')]);
});

test('a merge does not repeat an exclusive module that had different inputs, failed permanently or was removed', () => {
  const effectful = { effectful: true, timeoutMs: 1000 };
  const made = parted([module('make'), module('deploy', [0], effectful)]);
  const { there, here, a, b, run } = made;
  there.result(run, 0, there.claim(run, 0, a), succeeded({ built: '10:00' }));
  there.result(run, 1, there.claim(run, 1, a), succeeded());
  here.result(run, 0, here.claim(run, 0, b), succeeded({ built: '10:01' }));
  meet(made);
  assert.equal(here.phase(run), 'succeeded');

  const timedOut = parted([module('deploy', [], effectful)]);
  const claims = [
    { run: timedOut.run, module: 0, fence: timedOut.there.claim(timedOut.run, 0, timedOut.a) },
  ];
  timedOut.there.apply({ type: 'release', reason: 'timeout', claims });
  assert.equal(timedOut.there.phase(timedOut.run), 'failed');
  meet(timedOut);
  assert.equal(timedOut.here.phase(timedOut.run), 'failed');

  const removed = parted([module('mail', [], effectful)]);
  removed.there.result(removed.run, 0, removed.there.claim(removed.run, 0, removed.a), succeeded());
  removed.there.apply({ type: 'remove', run: removed.run });
  meet(removed);
  assert.equal(removed.here.phase(removed.run), 'none');
});

test("a cell that disappears during a merge does not block the target cell's runs", () => {
  const here = elsewhere();
  const z = here.open('z');
  const policy = { limits: [{ key: 'nas', max: 1 }] };
  const run = here.submit([module('locked', [], { policy })]);
  announce(here, stranger, ['x']);
  assert.notEqual(here.claim(run, 0, z), 0);

  const { here: half, b, run: old } = parted([module('plain')]);
  announce(half, stranger, ['x']);
  assert.notEqual(half.claim(old, 0, b), 0);

  const theirs = new TestCell();
  const { runId } = theirs.state.runs.get(theirs.submit([module('x')]))!;
  handOver(theirs.state, here);
  assert.equal(here.claim(findRun(here.state, runId)!.number, 0, z), 0);
});

test('a merge keeps request keys and their expiry cutoff, even for removed runs', () => {
  const there = new TestCell();
  const a = there.open('a');
  const run = there.submit([module('x')], 'k');
  const { runId } = there.state.runs.get(run)!;
  there.result(run, 0, there.claim(run, 0, a), succeeded());
  there.apply({ type: 'remove', run });
  there.state.requestHorizon = 77;
  const here = elsewhere();
  handOver(there.state, here);
  isWhole(here);
  const again = here.apply({ type: 'submit', requestKey: 'k', spec: spec([module('x')]) });
  assert.deepEqual(again.type === 'run' && [again.runId, again.duplicate], [runId, true]);
  assert.equal(here.state.requestHorizon, 77);
});

test('a merge prefers a run that has succeeded or can still succeed to one that has failed', () => {
  const made = parted([module('x')]);
  const { there, here, a, b, run } = made;
  const { runId } = there.state.runs.get(run)!;
  there.result(run, 0, there.claim(run, 0, a), succeeded({ v: 1 }));
  here.result(run, 0, here.claim(run, 0, b), failed());
  meet(made);
  assert.equal(findRun(here.state, runId)?.phase, 'succeeded');
  assert.equal(here.state.runs.size, 1);

  const theirs = new TestCell();
  theirs.submit([module('x')], 'k');
  const ours = elsewhere();
  const own = ours.submit([module('x')], 'k');
  ours.result(own, 0, ours.claim(own, 0, ours.open('z')), failed());
  handOver(theirs.state, ours);
  const phases = [...ours.state.runs.values()].map(({ phase }) => phase);
  assert.deepEqual(phases, ['failed', 'queued']);
});

test('an imported run that was removed stays removed on a second import', () => {
  const there = new TestCell();
  const run = there.submit([module('x')], 'k');
  there.result(run, 0, there.claim(run, 0, there.open('a')), succeeded());
  const { runId } = there.state.runs.get(run)!;
  const here = elsewhere();
  handOver(there.state, here);
  here.apply({ type: 'remove', run: findRun(here.state, runId)!.number });
  for (const _ of [1, 2]) handOver(there.state, here);
  assert.equal(here.state.runs.size, 0);
  isWhole(here);
});

test('imported effectful items are not repeated when their foreach list is expanded later', () => {
  const source = { type: 'value', module: 0, output: 'hosts' } as const;
  const foreach = { source, failFast: true, parallelMax: 0 };
  const modules = [module('list'), module('deploy', [0], { effectful: true, foreach })];
  const hosts = (...names: string[]) => succeeded({ hosts: names });
  const begun = (): Halves => {
    const made = parted(modules);
    const { there, a, run } = made;
    there.result(run, 0, there.claim(run, 0, a), hosts('x', 'y'));
    there.result(run, 2, there.claim(run, 2, a), succeeded());
    return made;
  };
  const phases = ({ here, run }: Halves): string =>
    here.state.runs
      .get(run)!
      .modules.map(({ phase }) => phase)
      .join(' ');

  const open = begun();
  meet(open);
  assert.equal(phases(open), 'succeeded expanded succeeded ready');

  const withOtherList = (): Halves => {
    const made = begun();
    made.here.result(made.run, 0, made.here.claim(made.run, 0, made.b), hosts('x', 'y', 'z'));
    return made;
  };
  const unused = withOtherList();
  meet(unused);
  assert.equal(phases(unused), 'succeeded expanded succeeded ready');

  const other = withOtherList();
  for (const to of ['over', 'gone'] as const)
    other.here.apply({ type: 'rival', cell: cellName, to });
  assert.notEqual(other.here.claim(other.run, 4, other.b), 0);
  meet(other);
  assert.equal(phases(other), 'succeeded failed cancelled cancelled cancelled');
  assert.match(other.here.module(other.run, 1).note, /has 3 items, and had 2/);
});

test('merging a cancellation from one or both sides does not interrupt clean-up', () => {
  const condition = { text: 'always()', under: ALL_STATUSES_MASK, open: false };
  for (const sides of [['there'], ['there', 'here']] as const) {
    const made = parted([module('work'), module('tidy', [0], { condition })]);
    const { here, there, run } = made;
    for (const side of sides) made[side].apply({ type: 'cancel', run, reason: 'enough' });
    meet(made);
    assert.equal(here.module(run, 0).phase, 'cancelled');
    assert.equal(here.module(run, 1).phase, 'ready');
    there.result(run, 1, there.claim(run, 1, made.a), succeeded());
    meet(made);
    assert.equal(here.module(run, 1).phase, 'succeeded');
    assert.equal(here.phase(run), 'cancelled');
  }
});

test('a merge pauses a run that the other cell paused, unless the pause predates the partition and was lifted locally', () => {
  const pause = (cell: TestCell, run: RunNumber, on: boolean): void => {
    cell.now += 1000;
    cell.apply({ type: 'runPause', run, on, reason: 'wait' });
    cell.apply({ type: 'queuePause', on, reason: 'wait' });
  };
  const later = parted([module('x')]);
  pause(later.there, later.run, true);
  meet(later);
  assert.equal(later.here.phase(later.run), 'paused');
  assert.equal(later.here.state.queuePaused?.reason, 'wait');

  const there = new TestCell();
  const run = there.submit([module('x')]);
  pause(there, run, true);
  const here = copyOf(there);
  goOn(here, ['a'], { agreed: there.index });
  pause(here, run, false);
  meet({ there, here });
  assert.equal(here.phase(run), 'queued');
  assert.equal(here.state.queuePaused, null);
});

test('cached results remain usable after their runs are imported', () => {
  const modules = [module('x', [], { cache: true })];
  const made = parted(modules);
  const { there, here, a, run } = made;
  there.result(run, 0, there.claim(run, 0, a), succeeded());
  const alone = there.submit([module('y', [], { cache: true, env: { A: '1' } })], 'alone');
  there.result(alone, 0, there.claim(alone, 0, a), succeeded());
  assert.equal(there.state.cache.size, 2);
  meet(made);
  assert.deepEqual([...here.state.cache.keys()], [...there.state.cache.keys()]);
});

test('a run imported from a cell whose clock is years behind counts as recently finished', () => {
  const there = new TestCell();
  const run = there.submit([module('x')], 'k');
  there.result(run, 0, there.claim(run, 0, there.open('a')), succeeded());
  const here = elsewhere();
  here.now += 10 * 365 * 24 * 3_600_000;
  handOver(there.state, here);
  const { finishedAt } = findRun(here.state, there.state.runs.get(run)!.runId)!;
  assert.ok(Math.abs(here.now - finishedAt) < 1000);
  isWhole(here);
});

test('a node keeps its claim through a merge unless the fence is already in use', () => {
  for (const isTaken of [false, true]) {
    const [there, here] = [new TestCell(), elsewhere()];
    const [a, z] = [there.open('a'), here.open('z')];
    const [theirs, ours] = [there.submit([module('x')], 'a'), here.submit([module('x')], 'z')];
    here.index = there.index = Math.max(here.index, there.index);
    const fence = there.claim(theirs, 0, a);
    if (isTaken) assert.equal(here.claim(ours, 0, z), fence);
    const { runId } = there.state.runs.get(theirs)!;
    handOver(there.state, here);
    assert.deepEqual(placeClaims(here.state, nodeId('z'), [{ runId, fence }]), []);
    const { number } = findRun(here.state, runId)!;
    const claim = { run: number, module: 0, fence };
    const placed = placeClaims(here.state, nodeId('a'), [{ runId, fence }]);
    assert.deepEqual(placed, isTaken ? [] : [{ ...claim, generation: 1 }]);
    here.open('a', { running: [claim] });
    assert.equal(here.module(number, 0).phase, isTaken ? 'ready' : 'claimed');
    isWhole(here);
  }
});

test('forcing a takeover during a merge does not allow exclusive modules to run', () => {
  const there = new TestCell();
  const run = there.submit([module('mail', [], { effectful: true }), module('x')], 'k');
  const here = elsewhere();
  const z = here.open('z');
  handOver(there.state, here);
  here.apply({ type: 'insist' });
  const { number } = findRun(here.state, there.state.runs.get(run)!.runId)!;
  assert.equal(here.claim(number, 0, z), 0);
  assert.notEqual(here.claim(number, 1, z), 0);
});
