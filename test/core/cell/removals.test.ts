import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { addTombstones, tombstoneHorizon } from '../../../src/core/cell/state/tombstones.ts';
import { RUN_TOMBSTONE_LENGTH, RUN_TOMBSTONES_PER_ROW } from '../../../src/records/tables.ts';
import { module, spec, succeeded, TestCell } from './cells.ts';
import { copyOf, goOn, handOver, isWhole, successor } from './halves.ts';

function officeAt(level = LEVEL): TestCell {
  const office = new TestCell();
  office.apply({ type: 'level', level });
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

function finishAndExpire(cell: TestCell, run: number): void {
  cell.result(run, 0, cell.claim(run, 0, cell.open('a')), succeeded());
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

test('removes the stale copy of an expired run whose request key is forgotten', () => {
  const office = officeAt();
  const run = submit(office);
  const laptop = laptopOf(office);
  finishAndExpire(office, run);
  office.state.requests.clear();
  assertBothWays(office, laptop, []);
});

test('tells a renamed copy from another run with the same ID', () => {
  for (const key of ['pay', 'other']) {
    const office = officeAt();
    const [laptop, agreed] = [copyOf(office), office.index];
    submit(laptop, key);
    goOn(laptop, ['a'], { agreed });
    finishAndExpire(office, submit(office));
    office.state.requests.clear();
    assertBothWays(office, laptop, key === 'pay' ? [] : ['queued']);
  }
});

test('cancels the duplicate of an expired success', () => {
  const office = officeAt();
  const laptop = laptopOf(office);
  submit(laptop);
  finishAndExpire(office, submit(office));
  assertBothWays(office, laptop, ['cancelled']);
});

test('keeps a new run that reuses the forgotten key of an expired success', () => {
  const office = officeAt();
  finishAndExpire(office, submit(office));
  office.state.requests.clear();
  const laptop = laptopOf(office);
  submit(office);
  assertBothWays(office, laptop, ['queued']);
});

test('honours a removal at level 5, before and after the upgrade', () => {
  const office = officeAt(5);
  const run = submit(office);
  const laptop = laptopOf(office);
  finishAndExpire(office, run);
  assert.equal(office.state.tables.removedRuns.rows.size, 0);
  laptop.apply({ type: 'level', level: LEVEL });
  assert.deepEqual(phases(merged(laptop, office)), []);
  office.apply({ type: 'level', level: LEVEL });
  assertBothWays(office, laptop, []);
});

test('pauses a run from before the oldest tombstone once, if only one side has it', () => {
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
    { requestKey: 'old', origins, at, isDeleted: false, endsDuplicates: false },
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
