/** Duplicate runs under the released rules, which cancel one of them during the merge. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { featureLevels } from '../../../../src/core/cell/spec/level.ts';
import { findRun } from '../../../../src/core/cell/state/accessors.ts';
import type { RunRecord } from '../../../../src/core/cell/state/state.ts';
import { cellId, type SessionId } from '../../../../src/core/lib/ids.ts';
import { cellName, failed, module, succeeded, TestCell } from '../support/cells.ts';
import { copyOf, goOn, handOver, isWhole } from '../support/halves.ts';

const key = 'k';
const mail = [module('mail', [], { effectful: true })];

const [lateName, strangerName] = ['12345678', 'abcdefab'].map((part) => cellId(part.repeat(4)));

function stranger(): TestCell {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: featureLevels.tables });
  goOn(cell, [], { name: strangerName! });
  return cell;
}

/** Ids of the runs that live, and that of the run which the key leads to. */
function living({ state }: TestCell): [string[], string | undefined] {
  const live = [...state.runs.values()].filter(({ phase }) => phase !== 'cancelled');
  return [live.map(({ runId }) => runId), state.requests.get(key)?.runId];
}

/** Each has made a run of the request. */
function twoParts(level = featureLevels.tables, modules = mail): [TestCell, TestCell] {
  const first = new TestCell();
  first.apply({ type: 'level', level });
  first.open('a');
  const second = copyOf(first);
  goOn(second, ['a']);
  for (const cell of [first, second]) cell.submit(modules, key);
  return [first, second];
}

/** Merges two cells in both directions at once, so that each cancels the other's run. */
function disagree(first: TestCell, second: TestCell): void {
  const before = copyOf(second);
  handOver(first.state, second);
  handOver(before.state, first);
}

function cutOffFrom(cell: TestCell): TestCell {
  const late = copyOf(cell);
  goOn(late, ['a'], { name: lateName!, agreed: late.index });
  return late;
}

/** `late` still has the run that `merged` has cancelled and removed. */
function threeParts(level = featureLevels.tables): {
  late: TestCell;
  merged: TestCell;
  twinId: string;
} {
  const [first, merged] = twoParts(level);
  const twinId = living(first)[1]!;
  const late = cutOffFrom(first);
  handOver(first.state, merged);
  const twin = findRun(merged.state, twinId)!;
  assert.equal(twin.phase, 'cancelled');
  merged.apply({ type: 'remove', run: twin.number });
  isWhole(merged);
  return { late, merged, twinId };
}

test('a merge cancels a duplicate run that the other cell has removed', () => {
  const { late, merged, twinId } = threeParts();
  handOver(merged.state, late);
  assert.equal(findRun(late.state, twinId)?.phase, 'cancelled');
  assert.deepEqual(living(late), living(merged));
  isWhole(late);
});

test('the removal of a duplicate run propagates through a cell that never had the run', () => {
  const { late, merged, twinId } = threeParts();
  const between = stranger();
  handOver(merged.state, between);
  isWhole(between);
  handOver(between.state, late);
  assert.equal(findRun(late.state, twinId)?.phase, 'cancelled');
});

test('a removed duplicate run does not reappear', () => {
  const { late, merged, twinId } = threeParts();
  handOver(late.state, merged);
  assert.equal(findRun(merged.state, twinId), undefined);
  isWhole(merged);
});

test('a level 3 cell keeps no extra request key for a removed duplicate run', () => {
  assert.deepEqual([...threeParts(3).merged.state.requests.keys()], [key]);
});

test('a merge that imports a cancelled duplicate run first does not cancel the remaining run', () => {
  const [first, merged] = twoParts();
  handOver(first.state, merged);
  const next = stranger();
  // As a cell moves: what has ended goes first.
  const [live, twin] = [...merged.state.runs.values()];
  handOver(
    { ...merged.state, runs: new Map([twin!, live!].map((run) => [run.number, run])) },
    next,
  );
  assert.deepEqual(living(next), [[live!.runId], live!.runId]);
  isWhole(next);
});

test("one of two duplicate runs survives when each cell has cancelled the other cell's run", () => {
  for (const isRemoved of [false, true]) {
    const [first, second] = twoParts();
    disagree(first, second);
    if (isRemoved)
      for (const cell of [first, second])
        cell.apply({ type: 'remove', run: [...cell.state.finished.keys()][0]! });
    const own = living(first);
    handOver(second.state, first);
    assert.deepEqual(living(first), own);
    isWhole(first);
  }
});

test('one run survives when merging cells kept different duplicate runs and a third duplicate failed', () => {
  const modules = [module('build')];
  const [first, second] = twoParts(featureLevels.tables, modules);
  disagree(first, second);
  const third = stranger();
  third.apply({ type: 'rival', cell: cellName, to: 'gone' });
  const session = third.open('c');
  const number = third.submit(modules, key);
  third.result(number, 0, third.claim(number, 0, session), failed());
  handOver(first.state, third);
  handOver(second.state, third);
  assert.deepEqual(
    [...third.state.runs.values()].map(({ phase }) => phase),
    ['failed', 'queued', 'cancelled'],
  );
});

test("a duplicate run's successful outcome overrides its failed outcome, even after another merge", () => {
  const [first, merged] = twoParts();
  const late = cutOffFrom(first);
  const [{ number, runId }] = [...first.state.runs.values()] as [RunRecord];
  const [session] = [...first.state.sessions.keys()] as [SessionId];
  late.apply({ type: 'rival', cell: cellName, to: 'over' });
  late.apply({ type: 'rival', cell: cellName, to: 'gone' });
  first.result(number, 0, first.claim(number, 0, session), failed());
  late.result(number, 0, late.claim(number, 0, session), succeeded());
  handOver(first.state, merged);
  handOver(late.state, merged);
  const next = stranger();
  handOver(merged.state, next);
  assert.equal(findRun(next.state, runId)?.phase, 'succeeded');
});

test('the duplicate run that a level 3 cell chose to keep survives the next merge', () => {
  const [first, merged] = twoParts(3);
  // A cell of a later level waits until its merge target has been upgraded.
  merged.apply({ type: 'level', level: 4 });
  const late = cutOffFrom(first);
  handOver(first.state, merged);
  merged.apply({ type: 'remove', run: [...merged.state.finished.keys()][0]! });
  handOver(merged.state, late);
  const next = stranger();
  handOver(late.state, next);
  assert.deepEqual(living(next), living(first));
});
