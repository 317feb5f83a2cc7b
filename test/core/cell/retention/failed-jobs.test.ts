/** The retention of failed jobs, and their budget. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { retirable } from '../../../../src/core/cell/retention/due.ts';
import { failureLoadOf } from '../../../../src/core/cell/retention/failed-jobs.ts';
import { retainsFiles } from '../../../../src/core/cell/retention/series.ts';
import { LEVEL, LEVEL_MIN } from '../../../../src/core/cell/spec/level.ts';
import { FINISHED_BYTES_MAX, SOURCES_BYTES_MAX } from '../../../../src/core/cell/spec/limits.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { triggerProblems } from '../../../../src/features/triggers/core/trigger-problems.ts';
import { FAILED_JOBS_BYTES_MAX } from '../../../../src/records/automation/trigger-limits.ts';
import { RETENTION_KEY, type RetentionSettings } from '../../../../src/records/retention.ts';
import { BacklogCell, taskRun } from '../support/backlog-cell.ts';
import { agesAt, failed, succeeded } from '../support/cells.ts';
import { isWhole } from '../support/halves.ts';

const DAY_MS = 86_400_000;

function cellWith(settings: RetentionSettings = {}): BacklogCell {
  const cell = new BacklogCell();
  const value = encodeValue('retention', { keepLast: 0, ...settings });
  cell.apply({ type: 'put', table: 'retention', key: RETENTION_KEY, row: '', value });
  return cell;
}

function finish(cell: BacklogCell, outcome = failed(), task = 'mail'): number {
  cell.now += 1;
  const { run } = cell.start({ task });
  cell.finish(run, outcome);
  return run;
}

function rerun(cell: BacklogCell, run: number): number {
  cell.now += 1;
  const requestKey = `rerun ${cell.index}`;
  const reply = cell.apply({ type: 'rerun', requestKey, run, failedOnly: true, modules: [] });
  assert.ok(reply.type === 'run', JSON.stringify(reply));
  return reply.run;
}

function dueAfter({ state, now }: BacklogCell, ms: number): number[] {
  return retirable(state, agesAt(now + ms)).map(({ run }) => run.number);
}

/** Pretends that a finished run holds this many bytes. */
function inflate({ state }: BacklogCell, run: number, valuesBytes: number): void {
  state.finishedBytes += valuesBytes - state.runs.get(run)!.valuesBytes;
  Object.assign(state.runs.get(run)!, { valuesBytes });
}

/** Records the problems as the leader would, and returns them. */
function watch(cell: BacklogCell): string[] {
  cell.now += 1000;
  const facts = { now: cell.now, wall: cell.now, unreadableSecrets: new Set<string>() };
  return triggerProblems(cell.state, facts).flatMap(({ name, row, problems }) => {
    const code = 'failures-full';
    const message = problems.find((one) => one.code === code)?.message ?? '';
    cell.apply({ type: 'triggerAlert', name, row: row.id, code, message, wall: cell.now });
    return problems.map((one) => `${name} ${one.code}`);
  });
}

test('a failed job stays with its latest failed repair, until a repair has succeeded', () => {
  const cell = cellWith();
  const [job, other] = [finish(cell), finish(cell, succeeded())];
  const [first, second] = [1, 2].map(() => {
    const run = rerun(cell, job);
    cell.finish(run, failed());
    return run;
  });
  const last = rerun(cell, job);
  assert.deepEqual(dueAfter(cell.restarted(), 900 * DAY_MS), [other, first]);
  cell.finish(last);
  assert.deepEqual(dueAfter(cell, 8 * DAY_MS), [job, other, first, second, last]);
  isWhole(cell);
});

test('a failed job outlasts its trigger, and the failed run of a pipeline expires', () => {
  const cell = cellWith();
  finish(cell);
  const run = cell.submit([{ ...taskRun('a').modules[0]!, action: { type: 'run', command: 'x' } }]);
  cell.finish(run, failed());
  cell.state.tables.triggers.rows.clear();
  assert.deepEqual(dueAfter(cell, 8 * DAY_MS), [run]);
});

test('an explicit age of the cluster or the task ends a failed job, and covers all files', () => {
  const ageMs = 30 * DAY_MS;
  const [ofCluster, ofTask] = [cellWith({ ageMs }), cellWith()];
  ofTask.deploy({ ...taskRun('mail'), retention: { ageMs } });
  for (const cell of [ofCluster, ofTask]) {
    const runs = [finish(cell), finish(cell, succeeded())];
    assert.deepEqual([dueAfter(cell, 29 * DAY_MS), dueAfter(cell, 31 * DAY_MS)], [[], runs]);
    const success = cell.state.runs.get(runs[1]!)!;
    const hasFiles = (days: number): boolean => retainsFiles(cell.state, success, days * DAY_MS);
    assert.deepEqual([29, 31].map(hasFiles), [true, false]);
  }
});

test('`max-runs` counts failed jobs apart from the other runs', () => {
  const cell = cellWith({ maxRuns: 1 });
  const runs = [failed(), failed(), succeeded(), succeeded()].map((one) => finish(cell, one));
  assert.deepEqual(dueAfter(cell, DAY_MS), [runs[0], runs[2]]);
});

test('failed jobs neither yield to the bounds of other runs, nor count against them', () => {
  const cell = cellWith();
  const [job] = [finish(cell), finish(cell, succeeded())];
  inflate(cell, job, FINISHED_BYTES_MAX + 1);
  assert.deepEqual(dueAfter(cell, DAY_MS), []);
  cell.state.sourceBytes = SOURCES_BYTES_MAX - 1;
  finish(cell, succeeded());
  assert.notEqual(cell.state.runs.get(job)!.source, null);
});

test('a job that failed under the previous release stays once the level has risen', () => {
  const cell = cellWith();
  cell.state.level = LEVEL_MIN;
  const job = finish(cell);
  assert.deepEqual(dueAfter(cell, 8 * DAY_MS), [job]);
  cell.apply({ type: 'level', level: LEVEL });
  assert.deepEqual(dueAfter(cell, 8 * DAY_MS), []);
  isWhole(cell);
});

test('only a task that has filled its share refuses and holds jobs, and it is reported long before', () => {
  const cell = cellWith();
  cell.deploy(taskRun('other'));
  const [job] = [finish(cell), finish(cell, failed(), 'other')];
  const waiting = cell.start({ key: 'waiting' });
  assert.deepEqual(watch(cell), []);
  inflate(cell, job, 0.05 * FAILED_JOBS_BYTES_MAX);
  assert.deepEqual(watch(cell), ['mail many-failures']);
  inflate(cell, job, 0.7 * FAILED_JOBS_BYTES_MAX);
  assert.deepEqual(watch(cell), ['mail failures-full']);
  assert.equal(cell.fire().type, 'skipped');
  assert.equal(cell.start({ key: 'waiting' }).runId, waiting.runId);
  const other = cell.start({ task: 'other' });
  assert.deepEqual(cell.fillWindows(5), [other.run]);

  cell.finish(rerun(cell, job));
  assert.deepEqual(watch(cell), []);
  assert.equal(failureLoadOf(cell.state, 'mail', cell.now), 0);
  assert.deepEqual(cell.fillWindows(5), [waiting.run]);
  assert.equal(cell.fire().type, 'run');
});
