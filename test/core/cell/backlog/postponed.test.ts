/** Postponed jobs that return to the backlog. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chooseDemotions, WINDOW_SIZES } from '../../../../src/core/cell/backlog/window.ts';
import { runOrJob } from '../../../../src/core/cell/job-views/view.ts';
import { encodeStoredRun } from '../../../../src/core/cell/occasions/stored-run.ts';
import { POSTPONED_OUTPUT } from '../../../../src/core/cell/spec/task-modules.ts';
import type { Outcome } from '../../../../src/core/cell/spec/types.ts';
import { liveRunCount } from '../../../../src/core/cell/state/state.ts';
import type { RunNumber } from '../../../../src/core/lib/ids.ts';
import type { JobSettings } from '../../../../src/records/automation/job-settings.ts';
import { BacklogCell, taskRun } from '../support/backlog-cell.ts';
import { failed } from '../support/cells.ts';
import { isWhole, successor } from '../support/halves.ts';
import { jobSamples } from '../../../../src/core/cell/job-views/samples.ts';

const HOUR_MS = 3_600_000;
const retry = { attempts: 3, backoffMs: 0, factor: 1, jitter: false, capMs: 0 };

function later(ms = HOUR_MS): Outcome {
  const error = { code: 'MODULE_THREW', message: 'later' };
  return { ...failed(), error, values: { [POSTPONED_OUTPUT]: ms } };
}

function postpone(cell: BacklogCell, run: RunNumber, ms?: number): void {
  cell.finish(run, later(ms));
  cell.demote(run);
  assert.ok(cell.state.backlog.get(run), 'the job is still a run');
}

function demotionsOf(cell: BacklogCell, crowdedRuns = 0): RunNumber[] {
  return chooseDemotions(cell.state, cell.times, { ...WINDOW_SIZES, crowdedRuns }, 1000);
}

/** Returns a side that runs the shared jobs too. */
function otherSideOf(cell: BacklogCell): BacklogCell {
  const other = cell.split(successor);
  other.apply({ type: 'rival', cell: cell.state.cellId as typeof successor, to: 'gone' });
  other.session = other.open('b');
  return other;
}

function hoursLeft({ state, now }: BacklogCell, run: RunNumber): number {
  return Math.round((runOrJob(state, run)!.modules[0]!.notBefore - now) / HOUR_MS);
}

const settings: Record<string, JobSettings> = {
  'no settings': {},
  'an input and a `unique` value': { input: '7', unique: 'u' },
  'a delay': { input: '7', delayMs: 5000, debounce: 'd' },
  'a delay of 0': { delayMs: 0 },
  limits: { limits: ['ada', 'crm'].map((key) => ({ key, max: 1 })) },
  'a large input': { inputFile: { cid: `bafkrei${'a'.repeat(52)}`, size: 40_000 } },
};

for (const [name, job] of Object.entries(settings))
  test(`a demoted job with ${name} keeps its spec, ID, key, attempt and time`, () => {
    let cell = new BacklogCell(taskRun('mail', { retry }));
    const { run, runId } = cell.start({ ...job, key: 'k' });
    cell.promote(run);
    cell.now += 5000;
    cell.apply({ type: 'waits', runs: [run], agreedWall: cell.now });
    cell.finish(run, failed());
    cell.finish(run, later());
    const before = cell.state.runs.get(run)!;
    cell.demote(run, run);
    cell.demote(run);
    assert.deepEqual([liveRunCount(cell.state), cell.state.backlog.size], [0, 1]);
    isWhole(cell);
    cell = cell.restarted();
    assert.equal(cell.start({ ...job, key: 'k' }).runId, runId);
    assert.deepEqual(cell.fillWindows(10), []);
    cell.now += HOUR_MS - 1000;
    assert.deepEqual(cell.fillWindows(10), [run]);
    isWhole(cell);
    const after = cell.state.runs.get(run)!;
    assert.equal(encodeStoredRun(after.spec), encodeStoredRun(before.spec));
    assert.deepEqual([after.runId, after.modules[0]!.note], [runId, before.modules[0]!.note]);
    assert.equal(cell.claim(run, 0, cell.session), 0);
    cell.now += 1000;
    cell.finish(run);
    assert.deepEqual([cell.phase(run), after.modules[0]!.attempt], ['succeeded', 2]);
  });

test('the leader demotes only in a crowded cluster, and only the jobs that wait for long', () => {
  const cell = new BacklogCell();
  const [long, short] = [cell.start().run, cell.start().run];
  cell.finish(long, later());
  cell.finish(short, later(1000));
  cell.finish(cell.start({ storeFrom: 100 }).run, later());
  assert.deepEqual([demotionsOf(cell, 3), demotionsOf(cell, 4)], [[long], []]);
  cell.apply({ type: 'runPause', run: long, on: true, reason: '' });
  assert.deepEqual(demotionsOf(cell), []);
});

test('the jobs of all customers share a lane, and come back a window at a time', () => {
  const cell = new BacklogCell();
  for (let at = 0; at < 30; at++)
    postpone(cell, cell.start({ input: `${at}`, limits: [{ key: `c${at}`, max: 1 }] }).run);
  assert.equal(cell.state.backlog.lanes.size, 1);
  const fresh = cell.start().run;
  assert.deepEqual(cell.fillWindows(5), [fresh]);
  cell.finish(fresh);
  cell.now += HOUR_MS - 1000;
  assert.deepEqual([cell.fillWindows(5).length, cell.fillWindows(5).length], [5, 0]);
});

test('a demoted job keeps the code that a deployment has given it', () => {
  const cell = new BacklogCell();
  const { run } = cell.start();
  cell.deploy(taskRun('mail', {}, 'second'), '--waiting');
  postpone(cell, run);
  cell.deploy(taskRun('mail', {}, 'third'));
  assert.deepEqual(Object.keys(runOrJob(cell.state, run)!.spec.bundles), ['second']);
});

test('a demoted job fails at its deadline', () => {
  const cell = new BacklogCell({ ...taskRun('mail'), deadlineMs: 60_000 });
  const { run } = cell.start();
  postpone(cell, run);
  cell.now += 60_000;
  cell.fillWindows(1);
  assert.equal(cell.phase(run), 'failed');
});

test('`debounce` does not replace a demoted job, and a cancel ends it', () => {
  const cell = new BacklogCell();
  const { run } = cell.start({ delayMs: 1000, debounce: 'd' });
  cell.promote(run);
  cell.now += 1000;
  cell.apply({ type: 'waits', runs: [run], agreedWall: cell.now });
  postpone(cell, run);
  cell.start({ delayMs: 1000, debounce: 'd' });
  assert.equal(cell.state.backlog.size, 2);
  cell.apply({ type: 'cancel', run, reason: '' });
  assert.equal(cell.phase(run), 'cancelled');
});

test('a demoted job holds its `unique` value, but not against the successor of its successor', () => {
  const cell = new BacklogCell();
  const first = cell.start({ unique: 'u' });
  postpone(cell, first.run);
  assert.equal(cell.start({ unique: 'u' }).runId, first.runId);
  cell.promote(first.run);
  const second = cell.start({ unique: 'u', parent: first.runId });
  cell.demote(first.run);
  cell.promote(second.run);
  assert.equal(cell.start({ unique: 'u', parent: second.runId }).duplicate, false);
});

for (const [form, prepare, hours] of [
  ['a record', () => undefined, 2],
  ['a run', (cell, run) => cell.promote(run), 2],
  ['postponed for less', (cell, run) => postpone(cell, run), 2],
  ['postponed for longer', (cell, run) => postpone(cell, run, 3 * HOUR_MS), 3],
] as [string, (cell: BacklogCell, run: RunNumber) => void, number][])
  test(`a merge brings the time and attempts of a demoted job that is ${form} here`, () => {
    const cell = new BacklogCell(taskRun('mail', { retry }));
    const { run, runId } = cell.start();
    const other = otherSideOf(cell);
    other.finish(run, failed());
    postpone(other, run, 2 * HOUR_MS);
    prepare(cell, run);
    for (let copy = 0; copy < 2; copy++) cell.mergeFrom(other);
    isWhole(cell);
    assert.equal(liveRunCount(cell.state) + cell.state.backlog.size, 1);
    const merged = runOrJob(cell.state, run)!;
    assert.deepEqual([merged.runId, merged.modules[0]!.failures], [runId, 1]);
    assert.equal(hoursLeft(cell, run), hours);
  });

test('a snapshot keeps the time that a merge has given to a run that has never started', () => {
  const cell = new BacklogCell();
  const { run } = cell.start();
  const other = otherSideOf(cell);
  postpone(other, run);
  cell.promote(run);
  cell.mergeFrom(other);
  assert.equal(hoursLeft(cell.restarted(), run), 1);
});

test('a merge ends a demoted job that the other side has run or cancelled', () => {
  const cell = new BacklogCell();
  const [ran, cancelled] = [cell.start().run, cell.start().run];
  const other = otherSideOf(cell);
  other.finish(ran);
  other.cancelWaiting();
  for (const run of [ran, cancelled]) postpone(cell, run);
  cell.mergeFrom(other);
  isWhole(cell);
  assert.deepEqual([cell.phase(ran), runOrJob(cell.state, cancelled)], ['succeeded', undefined]);
});

test('an imported job keeps its ID when it is demoted', () => {
  const cell = new BacklogCell();
  const other = otherSideOf(cell);
  const { runId } = other.start();
  cell.mergeFrom(other);
  const { number } = cell.state.backlog.jobs.first!;
  postpone(cell, number);
  isWhole(cell);
  assert.equal(runOrJob(cell.restarted().state, number)!.runId, runId);
});

test('a postponed record is delayed by log time, whatever the wall clock says', () => {
  const cell = new BacklogCell(taskRun('mail', { retry }));
  const { run } = cell.start({});
  postpone(cell, run);
  const isDue = (now: number, wall: number) => jobSamples(cell.state, { now, wall })[0]!.isDue;
  assert.equal(isDue(cell.now, cell.now + 2 * HOUR_MS), false);
  assert.equal(isDue(cell.now + 2 * HOUR_MS, cell.now), true);
});
