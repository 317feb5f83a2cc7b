import assert from 'node:assert/strict';
import test from 'node:test';
import { retirable } from '../../../../src/core/cell/retention/due.ts';
import { FINISHED_AGE_MAX_MS } from '../../../../src/core/cell/spec/limits.ts';
import { findRun } from '../../../../src/core/cell/state/accessors.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import {
  addTombstones,
  tombstoneHorizon,
} from '../../../../src/core/cell/state/lineage/tombstones.ts';
import { RUN_TOMBSTONE_LENGTH, RUN_TOMBSTONES_PER_ROW } from '../../../../src/records/tables.ts';
import { answerRemovedRuns } from '../../../../src/runtime/client/events/removed-runs.ts';
import { failed, module, spec, succeeded, TestCell } from '../support/cells.ts';
import { copyOf, goOn, handOver, isWhole, successor } from '../support/halves.ts';
import { testRule } from '../support/mutation.ts';

function officeAt(): TestCell {
  const office = new TestCell();
  office.apply({ type: 'level', level: LEVEL });
  return office;
}

function laptopOf(office: TestCell): TestCell {
  const laptop = copyOf(office);
  goOn(laptop, ['a'], { agreed: office.index });
  return laptop;
}

function submit(cell: TestCell, requestKey = 'pay'): number {
  const reply = cell.apply({
    type: 'submit',
    requestKey,
    spec: spec([module('pay', [], { effectful: true })]),
  });
  assert.ok(reply.type === 'run' && !reply.duplicate);
  return reply.run;
}

function finish(cell: TestCell, run: number, outcome = succeeded()): void {
  cell.result(run, 0, cell.claim(run, 0, cell.open('a')), outcome);
}

function outliveRetention(...cells: readonly TestCell[]): void {
  for (const cell of cells) {
    cell.now += FINISHED_AGE_MAX_MS + 1000;
    cell.apply({ type: 'retire', runs: [] });
  }
}

function finishAndExpire(cell: TestCell, run: number, outcome = succeeded()): void {
  finish(cell, run, outcome);
  cell.apply({ type: 'retire', runs: [run] });
  assert.ok(!cell.state.runs.has(run));
}

function phases({ state }: TestCell): string[] {
  return Array.from(state.runs.values(), ({ phase }) => phase).sort();
}

function merged(target: TestCell, source: TestCell): TestCell {
  const cell = copyOf(target);
  handOver(source.state, cell);
  isWhole(cell);
  return cell;
}

function assertBothWays(a: TestCell, b: TestCell, expected: readonly string[]): void {
  assert.deepEqual([phases(merged(a, b)), phases(merged(b, a))], [expected, expected]);
}

test('a merge removes the stale copy of an expired run even after its request key has been evicted', () => {
  const office = officeAt();
  const run = submit(office);
  const laptop = laptopOf(office);
  finishAndExpire(office, run);
  office.state.requests.clear();
  assertBothWays(office, laptop, ['cancelled']);
  outliveRetention(office, laptop);
  assertBothWays(office, laptop, []);
});

test('a run continues after a merge even if its copy failed and expired in the other cell', () => {
  const office = officeAt();
  const run = office.submit([module('train')]);
  const { runId, requestKey } = office.state.runs.get(run)!;
  const laptop = laptopOf(office);
  office.claim(run, 0, office.open('b'));
  finishAndExpire(laptop, run, failed());
  outliveRetention(office, laptop);
  assertBothWays(office, laptop, ['running']);
  const { state } = merged(merged(laptop, office), office);
  assert.equal(state.runs.size, 1);
  assert.equal(findRun(state, runId)!.number, state.requests.get(requestKey)!.run);
});

test("a merge keeps a finished run that has expired only according to the other cell's clock", () => {
  const office = officeAt();
  const run = submit(office);
  finish(office, run);
  const laptop = laptopOf(office);
  outliveRetention(laptop);
  laptop.apply({ type: 'retire', runs: [run] });
  assertBothWays(office, laptop, ['succeeded']);
  outliveRetention(office);
  assertBothWays(office, laptop, []);
});

testRule(
  'when a merge restores an expired run, it does not supersede a newer run in its concurrency group',
  ['returned-run-ordered-by-clock'],
  () => {
    const concurrency = { group: 'deploy', cancelInProgress: false, queue: 'single' } as const;
    const deploy = { ...spec([module('deploy')]), concurrency };
    const office = officeAt();
    office.apply({ type: 'submit', requestKey: 'older', spec: deploy });
    const older = office.index;
    finish(office, older);
    const laptop = laptopOf(office);
    for (const [target, source] of [
      [copyOf(laptop), office],
      [copyOf(office), laptop],
    ] as const) {
      target.apply({ type: 'submit', requestKey: 'newer', spec: deploy });
      outliveRetention(target);
      target.apply({ type: 'retire', runs: [older] });
      assert.deepEqual(phases(target), ['queued']);
      assert.deepEqual(phases(merged(target, source)), ['queued', 'succeeded']);
    }
  },
);

test('a merge pauses a run, at most once, if its expired copy failed in an effectful module', () => {
  const office = officeAt();
  const run = submit(office);
  const laptop = laptopOf(office);
  finishAndExpire(office, run, failed());
  assertBothWays(office, laptop, ['paused']);
  handOver(office.state, laptop);
  laptop.apply({ type: 'runPause', run, on: false, reason: '' });
  assertBothWays(office, laptop, ['queued']);
});

test('a run whose expired copy failed without side effects is paused only after a week of inactivity', () => {
  const office = officeAt();
  const run = office.submit([module('build'), module('pay', [0], { effectful: true })]);
  const laptop = laptopOf(office);
  finishAndExpire(office, run, failed());
  assertBothWays(office, laptop, ['queued']);
  outliveRetention(office, laptop);
  assertBothWays(office, laptop, ['paused']);
});

test('run retention removes an old imported run before newer local runs', () => {
  const office = officeAt();
  const laptop = laptopOf(office);
  finish(office, submit(office));
  outliveRetention(office, laptop);
  finish(laptop, laptop.submit([module('build')]));
  const { state, now } = merged(laptop, office);
  assert.deepEqual(
    retirable(state, (at) => now - at).map(({ run }) => run.number),
    [state.requests.get('pay')!.run],
  );
});

test('a merge distinguishes a renamed copy of a run from an unrelated run with the same ID', () => {
  for (const key of ['pay', 'other']) {
    const office = officeAt();
    const [laptop, agreed] = [copyOf(office), office.index];
    submit(laptop, key);
    goOn(laptop, ['a'], { agreed });
    finishAndExpire(office, submit(office));
    office.state.requests.clear();
    assertBothWays(office, laptop, key === 'pay' ? ['cancelled'] : ['queued']);
  }
});

testRule(
  'a merge distinguishes a removed run from one that has not been imported yet',
  ['removed-run-awaited', 'unmerged-run-removed'],
  () => {
    const office = officeAt();
    const laptop = laptopOf(office);
    const run = submit(office);
    const seen = [[office.state.runs.get(run)!.runId, 'pay', office.state.cellId, run]];
    assert.deepEqual(answerRemovedRuns(office.state, seen), [false]);
    finishAndExpire(office, run);
    assert.deepEqual(
      [office, laptop, merged(laptop, office)].map(({ state }) => answerRemovedRuns(state, seen)),
      [[true], [false], [true]],
    );
  },
);

test('a merge cancels a run whose duplicate succeeded and has since expired', () => {
  const office = officeAt();
  const laptop = laptopOf(office);
  submit(laptop);
  finishAndExpire(office, submit(office));
  assertBothWays(office, laptop, ['cancelled']);
});

test('a merge keeps a new run that reuses the request key of an expired successful run', () => {
  const office = officeAt();
  finishAndExpire(office, submit(office));
  office.state.requests.clear();
  const laptop = laptopOf(office);
  submit(office);
  assertBothWays(office, laptop, ['queued']);
});

test('a merge pauses a run, at most once, if the other cell lacks it and has no removal records that old', () => {
  const office = officeAt();
  submit(office, 'known to both');
  const laptop = laptopOf(office);
  submit(laptop);
  // Tombstones with one key share a row, so a few of them fill it.
  const origins = Array.from({ length: RUN_TOMBSTONES_PER_ROW + 9 }, (_, number) => ({
    cell: successor,
    number,
  }));
  const at = laptop.now + 5000;
  addTombstones(office.state, [
    { requestKey: 'old', origins, at, cause: 'expired', isConclusive: true, endsDuplicates: false },
  ]);
  const [[row] = []] = office.state.tables.removedRuns.rows.values();
  assert.ok(row!.versions[0].value.length < (RUN_TOMBSTONES_PER_ROW + 1) * RUN_TOMBSTONE_LENGTH);
  laptop.now = tombstoneHorizon(office.state);
  submit(laptop, 'recent');
  assertBothWays(office, laptop, ['paused', 'queued', 'queued']);

  handOver(office.state, laptop);
  const { run } = laptop.state.requests.get('pay')!;
  laptop.apply({ type: 'runPause', run, on: false, reason: '' });
  assertBothWays(office, laptop, ['queued', 'queued', 'queued']);
});
