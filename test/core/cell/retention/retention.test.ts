/** Tests which finished runs the settings and the bounds remove, and keeping runs. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { retirable } from '../../../../src/core/cell/retention/due.ts';
import { runSummary } from '../../../../src/runtime/client/views/views.ts';
import { keepOf, keptRuns } from '../../../../src/core/cell/retention/kept.ts';
import { recentOverrides } from '../../../../src/core/cell/retention/overrides.ts';
import { retainsLogs } from '../../../../src/core/cell/retention/series.ts';
import { clusterRetention } from '../../../../src/core/cell/retention/settings.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import * as limits from '../../../../src/core/cell/spec/limits.ts';
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { addSource, dropSource } from '../../../../src/core/cell/state/finished/stored-specs.ts';
import { addTombstones } from '../../../../src/core/cell/state/lineage/tombstones.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import type { CellId } from '../../../../src/core/lib/ids.ts';
import { RETENTION_KEY, type RetentionSettings } from '../../../../src/records/retention.ts';
import { RUN_TOMBSTONES_PER_ROW } from '../../../../src/records/tables.ts';
import { agesAt, module, spec, TestCell } from '../support/cells.ts';
import { copyOf, goOn, handOver, isWhole } from '../support/halves.ts';
import { testRule } from '../support/mutation.ts';
import { iso, Schedules } from '../../../features/triggers/runtime/schedules.ts';
import { encodeDefinition } from '../../../../src/features/triggers/runtime/trigger-api.ts';

const DAY_MS = 86_400_000;

function newCell(): TestCell {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  return cell;
}

function finish(cell: TestCell, name: string, more: Partial<RunSpec> = {}): number {
  cell.now += 1;
  const requestKey = `${cell.state.cellId}-${cell.index}`;
  cell.apply({ type: 'submit', requestKey, spec: { ...spec([module('a')]), name, ...more } });
  const run = cell.index;
  cell.apply({ type: 'cancel', run, reason: '' });
  return run;
}

function finishMany(cell: TestCell, count: number, name: string, more?: Partial<RunSpec>) {
  return Array.from({ length: count }, () => finish(cell, name, more));
}

/** Pretends that a run has this many modules. */
function inflate({ state }: TestCell, run: number, modules: number): void {
  const record = state.runs.get(run)!;
  state.finishedModules += modules - record.modules.length;
  Object.assign(record, { modules: { length: modules } });
}

function pass(cell: TestCell, ms: number): void {
  cell.now += ms;
  cell.apply({ type: 'retire', runs: [] });
}

function due(cell: TestCell): number[] {
  return retirable(cell.state, agesAt(cell.now)).map(({ run }) => run.number);
}

function set(cell: TestCell, settings: RetentionSettings): void {
  const value = encodeValue('retention', settings);
  cell.apply({ type: 'put', table: 'retention', key: RETENTION_KEY, row: '', value });
}

function keep(cell: TestCell, run: number, on = true, reason = '') {
  return cell.apply({ type: 'keep', run, on, reason });
}

function split(cell: TestCell): TestCell {
  const other = copyOf(cell);
  goOn(other, ['a'], { agreed: cell.index });
  return other;
}

function mergedBothWays(a: TestCell, b: TestCell): TestCell[] {
  return [a, b].map((target) => {
    const cell = copyOf(target);
    handOver((target === a ? b : a).state, cell);
    isWhole(cell);
    return cell;
  });
}

/** Adds a trigger, and returns a function that finishes a run of it. */
function addTrigger(cell: TestCell, name: string): () => number {
  const bed = new Schedules(iso(cell.now), cell);
  const on = { schedule: [], overlap: 'default', catchUpMs: 0 } as const;
  const value = encodeDefinition(name, { on, spec: { ...spec([module('a')]), name }, by: 'ada' });
  cell.apply({ type: 'trigger', action: 'put', name, row: '', value, wall: cell.now });
  return () => {
    cell.now += 1;
    const reply = bed.fire(String(cell.index), { name, kind: 'manual' });
    assert.equal(reply.type, 'run');
    cell.apply({ type: 'cancel', run: reply.run, reason: '' });
    return reply.run;
  };
}

testRule(
  'each trigger keeps its last 25 runs with their logs, however old',
  ['last-runs-expire'],
  () => {
    const cell = newCell();
    const monthly = Array.from({ length: 3 }, addTrigger(cell, 'monthly'));
    const frequent = Array.from({ length: 30 }, addTrigger(cell, 'frequent'));
    const manual = finish(cell, 'monthly');
    assert.deepEqual(due(cell), []);
    pass(cell, 900 * DAY_MS);
    assert.deepEqual(due(cell), [...frequent.slice(0, 5), manual]);
    const withLogs = [...cell.state.runs.values()].filter((run) => retainsLogs(cell.state, run));
    assert.deepEqual(
      withLogs.map(({ number }) => number),
      [...monthly, ...frequent.slice(5)],
    );
    set(cell, { keepLast: 2 });
    assert.deepEqual(due(cell), [monthly[0], ...frequent.slice(0, 28), manual]);
  },
);

test("a backfill does not push out a trigger's other runs", () => {
  const cell = newCell();
  const [, ...backfilled] = Array.from({ length: 27 }, addTrigger(cell, 'daily'));
  for (const run of backfilled) {
    // Finished runs share equal parts of their specs, so the trigger is replaced, not changed.
    const record = cell.state.runs.get(run)!;
    const trigger = { ...record.spec.trigger!, backfill: true };
    Object.assign(record, { spec: { ...record.spec, trigger } });
  }
  pass(cell, 8 * DAY_MS);
  assert.deepEqual(due(cell), backfilled.slice(0, 1));
});

test('the runs of a removed trigger stay for one more period, or until it is added again', () => {
  const cell = newCell();
  const run = addTrigger(cell, 'monthly')();
  pass(cell, 100 * DAY_MS);
  const row = cell.state.tables.triggers.rows.get('monthly')![0]!.id;
  cell.apply({
    type: 'trigger',
    action: 'remove',
    name: 'monthly',
    row,
    value: '',
    wall: cell.now,
  });
  pass(cell, 6 * DAY_MS);
  assert.deepEqual(due(cell), []);
  pass(cell, 2 * DAY_MS);
  assert.deepEqual(due(cell), [run]);
  addTrigger(cell, 'monthly');
  assert.deepEqual(due(cell), []);
});

test("a pipeline's settings override the cluster's one by one, and only for its own runs", () => {
  const cell = newCell();
  set(cell, { ageMs: 30 * DAY_MS, maxRuns: 3 });
  const long = finish(cell, 'same', { retention: { ageMs: 90 * DAY_MS } });
  const usual = finish(cell, 'same');
  const short = finish(cell, 'same', { retention: { ageMs: DAY_MS, maxRuns: 1 } });
  const many = finishMany(cell, 5, 'many', { retention: { keepLast: 1 } });
  assert.deepEqual(due(cell), [], 'clients may still be reading the surplus runs');
  pass(cell, limits.RUN_AGE_MIN_MS + 1);
  assert.deepEqual(due(cell), many.slice(0, 2));
  pass(cell, 29 * DAY_MS);
  assert.deepEqual(due(cell), [short, ...many.slice(0, 2)]);
  pass(cell, 2 * DAY_MS);
  assert.deepEqual(due(cell), [usual, short, ...many.slice(0, 4)]);
  pass(cell, 60 * DAY_MS);
  assert.deepEqual(due(cell), [long, usual, short, ...many.slice(0, 4)]);
});

test('at the limit of runs, the pipeline with the most runs loses its oldest [full]', () => {
  const cell = newCell();
  finishMany(cell, 40, 'rare');
  const frequent = finishMany(cell, limits.FINISHED_RUNS_MAX - 37, 'frequent');
  assert.deepEqual(due(cell), frequent.slice(0, 3));
});

function markFailed({ state }: TestCell, run: number): void {
  const record = state.runs.get(run)!;
  dropSource(state, record);
  addSource(state, Object.assign(record, { phase: 'failed' as const }));
}

test('a bound spares the failures of a series while they are less than half of it', () => {
  for (const [failures, evicted] of [
    [1, [1, 2]],
    [4, [4, 5]],
    [9, [0, 1]],
  ] as const) {
    const cell = newCell();
    const runs = finishMany(cell, 10, 'job');
    for (const run of runs.slice(0, failures)) markFailed(cell, run);
    for (const run of runs) inflate(cell, run, limits.FINISHED_MODULES_MAX / 8);
    pass(cell, DAY_MS);
    assert.deepEqual(
      due(cell),
      evicted.map((at) => runs[at]),
    );
  }
});

test('a failed run keeps its spec for a rerun longer than other runs', () => {
  const cell = new TestCell();
  const failure = finish(cell, 'job');
  finish(cell, 'job');
  markFailed(cell, failure);
  cell.state.sourceBytes = limits.SOURCES_BYTES_MAX;
  const newest = finish(cell, 'job');
  assert.deepEqual([...cell.state.sources.keys()], [failure, newest]);
});

test('a bound takes last runs only after all others, from the largest trigger, and reports it', () => {
  const cell = newCell();
  Array.from({ length: 12 }, addTrigger(cell, 'small'));
  const large = Array.from({ length: 5 }, addTrigger(cell, 'large'));
  const manual = finish(cell, 'manual');
  for (const run of large) inflate(cell, run, limits.FINISHED_MODULES_MAX / 4);
  pass(cell, DAY_MS);
  assert.deepEqual(
    retirable(cell.state, agesAt(cell.now)).map(({ run, overriddenBy }) => [
      run.number,
      overriddenBy,
    ]),
    [
      [manual, undefined],
      [large[0], 'modules'],
      [large[1], 'modules'],
    ],
  );
  cell.apply({ type: 'retire', runs: [], overrides: [{ name: 'large', limit: 'modules' }] });
  assert.deepEqual(recentOverrides(cell.state), [
    { name: 'large', limit: 'modules', at: cell.state.now },
  ]);
  pass(cell, 31 * DAY_MS);
  assert.deepEqual(recentOverrides(cell.state), []);
});

test('a huge run stays until its client has had time to read it, and displaces no last runs', () => {
  const cell = newCell();
  Array.from({ length: 12 }, addTrigger(cell, 'monthly'));
  const huge = finish(cell, 'sweep');
  inflate(cell, huge, limits.FINISHED_MODULES_MAX);
  assert.deepEqual(due(cell), []);
  pass(cell, limits.RUN_AGE_MIN_MS + 1);
  assert.deepEqual(due(cell), [huge]);
});

test('a kept run neither expires nor can be deleted until it is released', () => {
  const cell = newCell();
  assert.equal(
    cell.refusal({ type: 'keep', run: cell.submit([module('a')]), on: true, reason: '' }),
    'RUN_LIVE',
  );
  const run = finish(cell, 'release');
  keep(cell, run, true, 'audit');
  const kept = { reason: 'audit', at: cell.state.now };
  pass(cell, 900 * DAY_MS);
  keep(cell, run);
  assert.deepEqual(due(cell), []);
  cell.apply({ type: 'retire', runs: [run] });
  assert.equal(cell.refusal({ type: 'remove', run }), 'RUN_KEPT');
  const { state } = copyOf(cell);
  assert.deepEqual(keepOf(state, state.runs.get(run)!), kept);
  keep(cell, run, false);
  assert.deepEqual(due(cell), [run]);
});

test('the number and the size of kept runs are bounded [full]', () => {
  const cell = newCell();
  const [extra, ...runs] = finishMany(cell, limits.KEPT_RUNS_MAX + 1, 'release');
  for (const run of runs) assert.equal(keep(cell, run).type, 'ok');
  const request = { type: 'keep', run: extra!, on: true, reason: '' } as const;
  assert.equal(cell.refusal(request), 'LIMIT_EXCEEDED');
  keep(cell, runs[0]!, false);
  inflate(cell, extra!, limits.KEPT_MODULES_MAX);
  assert.equal(cell.refusal(request), 'LIMIT_EXCEEDED');
});

test('a merge keeps a kept run whose copy has expired, even if the tombstone is gone too', () => {
  for (const isForgotten of [false, true]) {
    const office = newCell();
    const run = finish(office, 'release');
    const { runId } = office.state.runs.get(run)!;
    const laptop = split(office);
    keep(laptop, run);
    for (const cell of [office, laptop]) pass(cell, 30 * DAY_MS);
    office.apply({ type: 'retire', runs: [run] });
    if (isForgotten) office.state.tables.removedRuns.rows.clear();
    for (const { state } of mergedBothWays(office, laptop))
      assert.deepEqual(
        keptRuns(state).map((one) => one.runId),
        [runId],
      );
  }
});

test('a deletion that a keep has overruled is shown, and takes effect with the release', () => {
  const office = newCell();
  const [run, other] = [finish(office, 'leak'), finish(office, 'release')];
  const laptop = split(office);
  for (const number of [run, other]) keep(laptop, number);
  office.apply({ type: 'remove', run });
  for (const cell of mergedBothWays(office, laptop)) {
    const kept = keptRuns(cell.state);
    const shown = kept.map((one) => [one.spec.name, runSummary(cell.state, one).kept?.isDeleted]);
    assert.deepEqual(Object.fromEntries(shown), { leak: true, release: undefined });
    for (const { number } of kept) assert.equal(keep(cell, number, false).type, 'ok');
    assert.deepEqual(
      Array.from(cell.state.runs.values(), (one) => one.spec.name),
      ['release'],
    );
  }
});

test('a merge keeps the last run of a trigger that the other side has expired', () => {
  const office = newCell();
  const run = addTrigger(office, 'monthly')();
  const laptop = split(office);
  for (const cell of [office, laptop]) pass(cell, 30 * DAY_MS);
  office.apply({ type: 'retire', runs: [run] });
  for (const { state } of mergedBothWays(office, laptop)) assert.equal(state.finished.size, 1);
});

test('the deletion of an old run reaches the other side, although many runs have expired since', () => {
  const office = newCell();
  const run = addTrigger(office, 'monthly')();
  const { requestKey } = office.state.runs.get(run)!;
  pass(office, 300 * DAY_MS);
  const origins = Array.from({ length: RUN_TOMBSTONES_PER_ROW }, (_, at) => ({
    cell: office.state.cellId as CellId,
    number: 1e6 + at,
  }));
  const removal = { cause: 'expired', isConclusive: false, endsDuplicates: false } as const;
  addTombstones(office.state, [{ requestKey, origins, at: office.now - DAY_MS, ...removal }]);
  const laptop = split(office);
  office.apply({ type: 'remove', run });
  for (const { state } of mergedBothWays(office, laptop)) assert.equal(state.runs.size, 0);
});

test('if both sides of a partition change the retention, the values that retain most apply', () => {
  const office = newCell();
  const laptop = split(office);
  set(office, { ageMs: 90 * DAY_MS, keepLast: 5, maxRuns: 100 });
  set(laptop, { ageMs: DAY_MS, maxRuns: 200 });
  for (const cell of mergedBothWays(office, laptop)) {
    assert.deepEqual(clusterRetention(cell.state), {
      ageMs: 90 * DAY_MS,
      keepLast: 25,
      maxRuns: 200,
    });
    set(cell, { ageMs: DAY_MS });
    assert.deepEqual(clusterRetention(cell.state), { ageMs: DAY_MS, keepLast: 25, maxRuns: 0 });
  }
});
