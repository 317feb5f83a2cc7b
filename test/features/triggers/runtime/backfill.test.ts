import assert from 'node:assert/strict';
import test from 'node:test';
import { holdEffects } from '../../../../src/core/cell/lost-history.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import type { Reply } from '../../../../src/core/cell/spec/types.ts';
import { isRunFinal, type RunRecord } from '../../../../src/core/cell/state/state.ts';
import { timeStatuses } from '../../../../src/features/triggers/core/backfill/statuses.ts';
import { seriesOf } from '../../../../src/features/triggers/core/occasions/series.ts';
import { nextTime } from '../../../../src/core/schedule/cron.ts';
import { timesBetween } from '../../../../src/features/triggers/core/due.ts';
import type { BackfillRequest } from '../../../../src/records/automation/backfill.ts';
import { BackfillDriver } from '../../../../src/features/triggers/runtime/backfill-driver.ts';
import { listBackfills } from '../../../../src/features/triggers/runtime/backfill-views.ts';
import { failed, module, spec, succeeded } from '../../../core/cell/support/cells.ts';
import { copyOf, goOn, handOver, isWhole } from '../../../core/cell/support/halves.ts';
import { cron, DAY, HOUR, iso, MINUTE, Schedules } from './schedules.ts';
import { storeCombined } from '../../../../src/core/cell/tables/combined.ts';
import { type TriggerTimes } from '../../../../src/records/automation/backfill.ts';
import { ranTimesOf } from '../../../../src/features/triggers/core/occasions/ran-times.ts';

const START = Date.parse('2026-05-01T00:00Z');

function hours(first: number, end: number): number[] {
  return Array.from({ length: end - first }, (_, at) => START + (first + at) * HOUR);
}

/** An hourly trigger that was added at `START`, with a leader that drives its backfills. */
class Backfills extends Schedules {
  static hourly(): Backfills {
    const side = new Backfills(iso(START));
    side.cell.apply({ type: 'level', level: LEVEL });
    side.put(cron('0 * * * *'));
    return side;
  }

  add(
    id: string,
    times: readonly number[],
    parallel = 1,
    more: Partial<BackfillRequest> = {},
  ): Reply {
    const period = { from: times[0]!, to: times.at(-1)!, times: seriesOf(times) };
    const choices = { onlyFailed: false, includeUnknown: false };
    const request = {
      ...period,
      leftOut: 0,
      leftOutFailed: 0,
      ...choices,
      parallel,
      by: '',
      ...more,
    };
    const reply = this.cell.apply({
      type: 'backfill',
      name: 't',
      row: this.view().id,
      id,
      request,
    });
    this.drive();
    return reply;
  }

  drive(): void {
    const driver = new BackfillDriver({
      compilations: this.compilations,
      context: { now: () => 0 },
      holdOf: () => undefined,
      state: () => this.cell.state,
      propose: (step, done) => {
        const reply = this.cell.apply(step as never);
        done?.({ reply, index: this.cell.index });
      },
    });
    // A backfill that waits for another one starts in the following tick.
    driver.tick();
    driver.tick();
  }

  live(): RunRecord[] {
    return [...this.cell.state.runs.values()].filter(({ phase }) => !isRunFinal(phase));
  }

  /** Executes the only module of a run. */
  execute({ number }: RunRecord, outcome = succeeded()): void {
    const { cell } = this;
    cell.result(number, 0, cell.claim(number, 0, cell.open('b')), outcome);
  }

  /** Executes every run until none follows, and returns their times. */
  complete(failing: readonly number[] = []): number[] {
    const times: number[] = [];
    this.drive();
    for (let [run] = this.live(); run !== undefined; [run] = this.live()) {
      const { time } = run.spec.trigger!;
      times.push(time);
      this.execute(run, failing.includes(time) ? failed() : succeeded());
      this.drive();
    }
    return times;
  }

  /** Imports the other side of a partition, which then closes. */
  merge(source: Backfills): void {
    handOver(source.cell.state, this.cell);
    this.cell.state.lineage.divergedCells.clear();
    isWhole(this.cell);
  }

  /** Cancels every run until none follows, and returns their times. */
  drain(): number[] {
    const times: number[] = [];
    this.drive();
    for (let [run] = this.live(); run !== undefined; [run] = this.live()) {
      times.push(run.spec.trigger!.time);
      this.cell.apply({ type: 'cancel', run: run.number, reason: '' });
      this.drive();
    }
    return times;
  }

  /** Drops everything that a busy cluster would have forgotten about finished runs. */
  forget(): void {
    const { state } = this.cell;
    this.cell.apply({ type: 'retire', runs: [...state.finished.keys()] });
    state.requests.clear();
    state.tables.removedRuns.rows.clear();
  }

  /** Stores times as a cell has them that has lost a part of the trigger's history. */
  storeTimes(times: Partial<TriggerTimes>): void {
    const { state } = this.cell;
    const { id } = this.view();
    storeCombined(state, 'triggerTimes', id, { ...ranTimesOf(state, id), ...times });
  }

  statuses(times: readonly number[]): string[] {
    return times.map(timeStatuses(this.cell.state, this.view().id));
  }

  latest() {
    return listBackfills(this.cell.state, this.view().id)[0]!;
  }

  copy(): Backfills {
    return new Backfills(iso(this.wall), copyOf(this.cell));
  }
}

test('skips the times that ran, long after their runs, keys and history are gone', () => {
  const side = Backfills.hourly();
  side.pass(3 * HOUR, HOUR);
  side.change('pause');
  side.pass(2 * HOUR, HOUR);
  side.change('resume');
  side.pass(40 * HOUR, HOUR);
  side.forget();
  side.add('first', hours(-1, 45));
  assert.deepEqual(side.drain(), [...hours(-1, 1), ...hours(4, 6)]);
  const counts = { total: 46, pending: 0, running: 0, succeeded: 0, failed: 4, skipped: 42 };
  assert.deepEqual([side.latest().state, side.latest().counts], ['failed', counts]);
  side.forget();
  side.add('second', hours(-3, 10));
  assert.deepEqual(side.drain(), hours(-3, -1));
});

test('a time that may have been forgotten is unknown, and never missing', () => {
  const side = Backfills.hourly();
  const irregular = Array.from({ length: 530 }, (_, at) => START - DAY * 400 + at * at * MINUTE);
  side.add('irregular', irregular);
  assert.deepEqual(side.drain(), irregular);
  side.forget();
  assert.deepEqual([...new Set(side.statuses(irregular))], ['unknown', 'failed']);
  assert.deepEqual(side.statuses([irregular[0]! - 1, START]), ['missing', 'missing']);
});

test('forgotten times are unknown, and stored times without a result are unrecorded', () => {
  const side = Backfills.hourly();
  side.storeTimes({
    ran: seriesOf(hours(6, 30)),
    forgottenFrom: START,
    forgottenTo: START + 6 * HOUR - 1,
  });
  assert.deepEqual(side.statuses(hours(4, 8)), ['unknown', 'unknown', 'unrecorded', 'unrecorded']);
});

/** Returns two sides of a partition, of which only the first has fired. */
function firedOnOneSide(count: number): [fired: Backfills, other: Backfills] {
  const fired = Backfills.hourly();
  const other = fired.copy();
  goOn(other.cell, ['a'], { agreed: fired.cell.index });
  other.fire('any', { kind: 'manual' });
  other.drain();
  fired.pass(count * HOUR, HOUR);
  fired.forget();
  return [fired, other];
}

test('a merge keeps the times that a cell has fired, in either direction', () => {
  const [fired, other] = firedOnOneSide(3);
  const late = fired.copy();
  late.merge(other);
  other.merge(fired);
  for (const side of [late, other]) {
    side.add('first', hours(0, 5));
    assert.deepEqual(side.drain(), [...hours(0, 1), ...hours(4, 5)]);
  }
});

for (const includeUnknown of [false, true])
  test(`a time that a merge makes unknown needs the user's choice (${includeUnknown})`, () => {
    const [fired, other] = firedOnOneSide(30);
    fired.storeTimes({
      ran: seriesOf(hours(6, 31)),
      failed: [],
      forgottenFrom: START + 1,
      forgottenTo: START + 6 * HOUR - 1,
    });
    fired.cell.state.tables.runCancels.rows.clear();
    other.add('first', hours(0, 8), 1, { includeUnknown });
    other.merge(fired);
    assert.deepEqual(other.drain(), hours(0, includeUnknown ? 6 : 1));
    assert.equal(/no longer knows/.test(other.latest().problem ?? ''), !includeUnknown);
  });

for (const isExpired of [false, true])
  test(`failed times run again until they succeed (expired: ${isExpired})`, () => {
    const side = Backfills.hourly();
    side.add('first', hours(-5, -1));
    side.complete(hours(-4, -2));
    for (const [id, failing, repeated] of [
      ['second', hours(-3, -2), hours(-4, -2)],
      ['third', [], hours(-3, -2)],
      ['fourth', [], []],
    ] as const) {
      if (isExpired) side.forget();
      side.add(id, hours(-5, 0), 2, { onlyFailed: true });
      assert.deepEqual(side.complete(failing), repeated);
      assert.deepEqual(side.latest().failedTimes, failing);
      isWhole(side.cell);
    }
    assert.deepEqual(side.statuses(hours(-3, 0)), ['ran', 'ran', 'missing']);
    const entries = side.view().history.filter(({ time }) => time === START - 3 * HOUR);
    assert.deepEqual(
      entries.map(({ result }) => result),
      ['succeeded', 'failed', 'failed'],
    );
  });

test('a time does not count as failed during or after a successful rerun', () => {
  const side = Object.assign(new Backfills(iso(START)), { endsRuns: false });
  side.put(cron('0 * * * *'));
  for (const _ of hours(1, 4)) {
    side.pass(HOUR);
    side.execute(side.live()[0]!, failed());
  }
  const [first, second] = side.cell.state.finished.keys();
  side.rerun(first!);
  side.complete();
  side.rerun(second!);
  const successor = side.copy();
  goOn(successor.cell, ['a'], { agreed: side.cell.index });
  successor.forget();
  assert.deepEqual(successor.statuses(hours(1, 4)), ['ran', 'ran', 'failed']);
});

test('only a repeat with the same parameters repairs a failed time', () => {
  const side = Object.assign(Backfills.hourly(), { endsRuns: false });
  side.add('first', hours(-1, 0));
  side.complete(hours(-1, 0));
  side.pass(HOUR);
  side.complete(hours(1, 2));
  const originals = [...side.cell.state.runs.values()];
  const times = originals.map((run) => run.spec.trigger!.time);
  for (const { spec: original } of originals) {
    const other = { ...original, params: { env: 'test' }, given: ['env'] };
    side.cell.apply({ type: 'submit', requestKey: `other ${original.trigger!.time}`, spec: other });
  }
  assert.deepEqual(side.complete(), times);
  assert.deepEqual(side.statuses(times), ['failed', 'failed']);
  for (const { number } of originals) side.rerun(number);
  side.complete();
  assert.deepEqual(side.statuses(times), ['ran', 'ran']);
});

test('a failed time whose later success may have been forgotten is unrecorded', () => {
  const side = Backfills.hourly();
  side.add('first', hours(-800, 0));
  side.complete(hours(-800, 0).filter((_, at) => at % 3 === 0));
  side.forget();
  assert.deepEqual(side.statuses([...hours(-797, -795), ...hours(-2, 0)]), [
    'unrecorded',
    'unrecorded',
    'failed',
    'ran',
  ]);
});

test('a repeated time replaces the copy of its failed run that a merge brings', () => {
  const office = Object.assign(Backfills.hourly(), { endsRuns: false });
  office.pass(HOUR);
  const laptop = office.copy();
  goOn(laptop.cell, ['a'], { agreed: office.cell.index });
  office.complete(hours(1, 2));
  office.add('first', hours(1, 2), 1, { onlyFailed: true });
  office.merge(laptop);
  assert.deepEqual(office.drain(), hours(1, 2));
});

for (const overlap of ['skip', 'queue', 'replace'] as const)
  test(`a backfill and the schedule leave each other alone (overlap: ${overlap})`, () => {
    const side = Object.assign(Backfills.hourly(), { endsRuns: false });
    side.put({ ...cron('0 * * * *'), overlap });
    side.add('first', hours(-9, 0), 2);
    assert.deepEqual([side.view().firedUpTo, side.view().liveRuns], [START, []]);
    side.pass(HOUR);
    side.cell.apply({ type: 'cancel', run: side.live()[0]!.number, reason: '' });
    side.drive();
    assert.deepEqual(
      side.live().map((run) => run.spec.trigger!.time),
      [hours(-8, -7), hours(1, 2), hours(-7, -6)].flat(),
    );
  });

test('a backfill and the schedule do not replace each other in a concurrency group', () => {
  const side = Object.assign(Backfills.hourly(), { endsRuns: false });
  const concurrency = { group: 'g', cancelInProgress: true, queue: 'single' } as const;
  side.put(cron('0 * * * *'), { ...spec([module('a')]), concurrency });
  side.add('first', hours(-9, 0), 3);
  side.pass(HOUR);
  assert.equal(side.live().length, 4);
});

test('backfilled times are separate work for notifications', () => {
  const side = Backfills.hourly();
  side.add('first', hours(-2, 0), 2);
  const works = side.live().map((run) => run.spec.occasion!.work);
  assert.equal(new Set(['', ...works]).size, 3);
});

test('a trigger has one backfill at a time, until it is cancelled', () => {
  const side = Backfills.hourly();
  side.add('first', hours(-9, 0));
  assert.equal(side.add('first', hours(-9, 0)).type, 'ok');
  assert.equal(side.add('second', hours(-9, 0)).type, 'error');
  side.cell.apply({ type: 'backfillCancel', row: side.view().id });
  assert.deepEqual(side.drain(), hours(-9, -8));
  assert.deepEqual([side.latest().state, side.latest().counts.pending], ['cancelled', 8]);
  side.add('second', hours(-9, 0));
  assert.deepEqual(side.drain(), hours(-8, 0));
  side.change('remove');
  const { backfills, triggerTimes } = side.cell.state.tables;
  assert.equal(backfills.rows.size + triggerTimes.rows.size, 0);
});

test('a refused run keeps its time until the cluster accepts it', () => {
  const side = Backfills.hourly();
  const uses = module('a', [], { env: { T: '$SKEIN_SCHEDULED_TIME' } });
  side.put(cron('0 * * * *'), spec([uses]));
  side.add('first', hours(-2, 0));
  side.cell.apply({ type: 'cancel', run: side.live()[0]!.number, reason: '' });
  side.cell.apply({ type: 'backfillStep', id: 'first', legacyKeys: true });
  assert.match(side.latest().problem!, /refused.*older version/);
  assert.deepEqual(side.drain(), hours(-1, 0));
  assert.equal(side.latest().problem, undefined);
});

test('a backfill stops after a restore, and when its trigger loses its schedule', () => {
  const [restored, edited] = [Backfills.hourly(), Backfills.hourly()];
  for (const side of [restored, edited]) side.add('first', hours(-9, 0));
  holdEffects(restored.cell.state, 'restore', START + HOUR);
  restored.cell.index = restored.cell.state.appliedIndex;
  edited.put({});
  for (const side of [restored, edited]) {
    assert.deepEqual(side.drain(), hours(-9, -8));
    assert.equal(side.latest().state, 'failed');
  }
  assert.deepEqual(restored.statuses(hours(-9, -7)), ['unrecorded', 'unknown']);
});

test('overlapping backfills from both sides of a partition run every time once', () => {
  const office = Backfills.hourly();
  office.change('pause');
  office.pass(10 * HOUR);
  const laptop = office.copy();
  goOn(laptop.cell, ['a'], { agreed: office.cell.index });
  office.add('first', hours(1, 6));
  laptop.add('second', hours(4, 9));
  for (const [target, source] of [
    [office.copy(), laptop],
    [laptop.copy(), office],
  ] as const) {
    handOver(source.cell.state, target.cell);
    isWhole(target.cell);
    assert.deepEqual(
      target.drain().sort((a, b) => a - b),
      hours(1, 9),
    );
  }
});

test('a period includes a time that daylight saving has moved to its start', () => {
  const next = (after: number) => nextTime(cron('30 2 * * *', 'Europe/Berlin').schedule!, after);
  const moved = next(Date.parse('2026-03-28T12:00Z'))!;
  assert.deepEqual([...timesBetween(next, moved, moved)], [moved]);
});
