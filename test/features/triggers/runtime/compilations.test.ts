/** A trigger that uses a share starts only runs that were compiled for their occasion. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL, LEVEL_MIN } from '../../../../src/core/cell/spec/level.ts';
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import type { TriggerSettings } from '../../../../src/records/automation/trigger.ts';
import { module, spec } from '../../../core/cell/support/cells.ts';
import { cron, HOUR, MINUTE, Schedules } from './schedules.ts';

function listed(cid: string): RunSpec {
  const share = { name: 'lab', path: 'a' };
  const input = { kind: 'file', cid, name: 'a', size: 0, count: 1, share };
  const notify = [{ url: 'http://127.0.0.1/hook', on: ['failure'], format: 'json' }] as const;
  return { ...spec([module('a')]), params: { input }, notify };
}

/** Returns an hourly trigger whose first run is being compiled. */
function due(
  on: Partial<TriggerSettings> = {},
  stored = listed('stored'),
  level = LEVEL,
): Schedules {
  const clock = new Schedules('2026-05-01T02:59');
  clock.cell.apply({ type: 'level', level });
  clock.endsRuns = false;
  assert.deepEqual(clock.put({ ...cron('0 * * * *'), ...on }, stored), { type: 'ok' });
  clock.pass(MINUTE);
  return clock;
}

function answer(clock: Schedules, result: RunSpec | Error): void {
  for (const done of clock.compiling) done(result);
  clock.compiling.clear();
  clock.pass(1000);
}

test('a slow listing does not make a time late, and new files are not other work', () => {
  const clock = due({ catchUpMs: MINUTE });
  clock.pass(10 * MINUTE, MINUTE);
  answer(clock, listed('new'));
  const [run] = clock.cell.state.runs.values();
  assert.deepEqual([run!.spec.params, run!.spec.occasion!.work], [listed('new').params, '']);
});

test('a scheduled run keeps the fields that every member can read', () => {
  const warningsAt = (level: number): RunSpec['tableWarnings'] => {
    const clock = due({}, listed('stored'), level);
    answer(clock, { ...listed('new'), tableWarnings: ['skipped a title'] });
    const [run] = clock.cell.state.runs.values();
    return run!.spec.tableWarnings;
  };
  assert.deepEqual(warningsAt(LEVEL), ['skipped a title']);
  assert.deepEqual(warningsAt(LEVEL_MIN), ['skipped a title']);
});

test('a time that overlaps is skipped without a listing', () => {
  const clock = due();
  answer(clock, listed('new'));
  clock.pass(HOUR);
  assert.deepEqual(clock.history(), ['2026-05-01T03:00 fired', '2026-05-01T04:00 overlap']);
  assert.equal(clock.compiling.size, 0);
});

test('a share that stays down is retried for five minutes, and then notified', () => {
  const clock = due();
  for (let second = 0; second < 300; second++) {
    assert.deepEqual(clock.history(), []);
    answer(clock, new Error('the share is down'));
  }
  assert.equal(clock.view().last!.message, 'the share is down');
  assert.equal(clock.cell.state.tables.outbox.rows.size, 1);
});

test('a listing is abandoned after a pause, after sleep and at its time limit', () => {
  const ends: Record<string, (clock: Schedules) => void> = {
    paused: (clock) => clock.change('pause'),
    late: (clock) => clock.jump(5 * HOUR),
    failed: (clock) => clock.pass(HOUR),
  };
  for (const [outcome, end] of Object.entries(ends)) {
    const clock = due(cron('0 3 * * *'));
    end(clock);
    clock.pass(2000, 1000);
    assert.deepEqual([clock.history(), clock.compiling.size], [[`2026-05-01T03:00 ${outcome}`], 0]);
  }
});

test('an edit discards the run that was compiled from the earlier version', () => {
  const clock = due();
  clock.put(cron('0 * * * *'), listed('edited'));
  answer(clock, listed('old'));
  assert.deepEqual(clock.history(), []);
  answer(clock, listed('new'));
  assert.deepEqual(clock.history(), ['2026-05-01T03:00 fired']);
});

test('the stored listing never starts a run', () => {
  const clock = due();
  clock.fire('delivery');
  assert.match(clock.view().last!.message, /not compiled with its current files/);
});

test('a time that a new schedule overtakes is listed and notified once', () => {
  const clock = due();
  clock.put(cron('30 * * * *'), listed('stored'));
  clock.pass(3000, 1000);
  assert.deepEqual([clock.history(), clock.compiling.size], [['2026-05-01T03:00 failed'], 0]);
  assert.match(clock.view().last!.message, /edited/);
  assert.equal(clock.cell.state.tables.outbox.rows.size, 1);
});

test('a new schedule leaves a time alone that has its run', () => {
  const clock = due();
  answer(clock, listed('new'));
  clock.put(cron('30 * * * *'), listed('stored'));
  clock.pass(3000, 1000);
  assert.deepEqual(clock.history(), ['2026-05-01T03:00 fired']);
  assert.equal(clock.cell.state.tables.outbox.rows.size, 0);
});

test('a prepared run is refused if it has a stand-in or has lost a field', () => {
  const outcome = (stored: RunSpec, given: RunSpec): string | undefined => {
    const clock = due({}, stored);
    answer(clock, given);
    return clock.history()[0]?.split(' ')[1];
  };
  const stored = listed('stored');
  const uploaded = (cid: string): RunSpec => ({
    ...stored,
    params: { input: { kind: 'file', cid, name: 'a', size: 0, count: 1 } },
  });
  assert.equal(outcome(stored, uploaded('stored')), 'refused');
  assert.equal(outcome(stored, stored), 'refused');
  assert.equal(outcome(stored, uploaded('other')), 'fired');
  const modules = [{ ...module('a'), packages: { specs: ['jq'], channels: [] } }];
  assert.equal(outcome({ ...stored, modules }, listed('new')), 'refused');
  assert.equal(outcome({ ...stored, modules }, { ...listed('new'), modules }), 'fired');
});
