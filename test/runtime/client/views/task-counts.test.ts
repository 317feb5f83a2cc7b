/** The jobs of each task are counted, grouped in `skein status`, and held by the task's pause. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { activeSamples, taskGauges } from '../../../../src/io/metrics/queue-gauges.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { activeRuns } from '../../../../src/runtime/client/views/active-runs.ts';
import { queueView } from '../../../../src/runtime/client/views/queue-view.ts';
import { queueCounts } from '../../../../src/runtime/client/views/task-counts.ts';
import { failed, module } from '../../../core/cell/support/cells.ts';
import { JobCell } from '../../../core/cell/support/job-cell.ts';

const countsOf = (cell: JobCell): string[] =>
  queueCounts(cell.state, cell.now).tasks.map(
    ({ name, executing, ready, delayed, failed }) =>
      `${name} ${executing} ${ready} ${delayed} ${failed}`,
  );

const waitingOf = ({ state, now }: JobCell, wanted: readonly string[] = []) =>
  runToCompletion((slice) => activeRuns(state, wanted, { now }, slice)).waiting;

test('jobs count as executing, ready, delayed or failed, and pipelines do not count', () => {
  const cell = new JobCell();
  cell.claim(cell.job('mail'), 0, cell.session);
  cell.job('mail');
  const delayed = cell.job('mail', { delay: '1h' });
  cell.finish(cell.job('mail'), failed());
  cell.finish(cell.job('sync', {}, { retry: { attempts: 2, backoffMs: 60_000 } }), failed());
  cell.submit([module('build')]);
  assert.deepEqual(countsOf(cell), ['mail 1 1 1 1', 'sync 0 0 1 0']);
  cell.now += 2 * 3_600_000;
  cell.apply({ type: 'waits', runs: [delayed] });
  assert.deepEqual(countsOf(cell), ['mail 1 2 0 1', 'sync 0 1 0 0']);
});

test('the gauge of runs counts ready and delayed jobs as pending', () => {
  const cell = new JobCell();
  cell.claim(cell.job('mail'), 0, cell.session);
  const delayed = cell.job('mail', { delay: '1h' });
  cell.job('mail');
  assert.equal(cell.phase(delayed), 'running');
  const { pipelines, tasks } = queueCounts(cell.state, cell.now);
  assert.deepEqual(activeSamples(pipelines, String), [
    [{ cicd_pipeline_name: 'mail', cicd_pipeline_run_state: 'pending' }, 2],
    [{ cicd_pipeline_name: 'mail', cicd_pipeline_run_state: 'executing' }, 1],
  ]);
  assert.deepEqual(
    taskGauges(tasks)[0]!.samples.map(([{ state }, count]) => `${state} ${count}`),
    ['executing 1', 'ready 1', 'delayed 1', 'failed 0'],
  );
});

test('delayed jobs form one group for each task, which begins with the earliest', () => {
  const cell = new JobCell();
  const reminders = ['9h', '2h', '5h'].map((delay) => cell.job('remind', { delay }));
  cell.job('digest', { delay: '1h' });
  const ids = reminders.map((run) => cell.state.runs.get(run)!.runId);
  const [remind, digest, ...others] = waitingOf(cell);
  assert.deepEqual([remind!.count, digest!.count, others], [3, 1, []]);
  assert.equal(remind!.runs[0]!.runId, ids[1]);
  assert.equal(remind!.text, `${waitingOf(cell, [ids[1]!])[0]!.text} or later`);
  assert.equal(waitingOf(cell, ids).length, 3, 'runs that are asked for keep their own times');
});

test('jobs that wait for a retry form one group for each task', () => {
  const cell = new JobCell();
  for (const backoffMs of [50_000, 20_000])
    cell.finish(cell.job('sync', {}, { retry: { attempts: 2, backoffMs } }), failed());
  const [group, ...others] = waitingOf(cell);
  assert.deepEqual([group!.count, others], [2, []]);
  assert.match(group!.text, /^waiting to retry; the earliest: next attempt in 20 s/);
});

test('a paused task accepts jobs, and only its own jobs are not claimed', () => {
  const cell = new JobCell();
  const first = cell.job('sync');
  cell.apply({ type: 'taskPause', task: 'sync', on: true, reason: 'down' });
  const second = cell.job('sync');
  assert.deepEqual(
    [first, second].map((run) => cell.claim(run, 0, cell.session)),
    [0, 0],
  );
  assert.equal(queueView(cell.state, cell.now).oldest, null);
  const [{ code, text, advice }] = waitingOf(cell) as [ReturnType<typeof waitingOf>[number]];
  assert.deepEqual([code, advice], ['task-paused', 'Resume it: skein queue resume sync']);
  assert.match(text, /^the task sync has been paused for .* \(down\)$/);
  assert.notEqual(cell.claim(cell.job('mail'), 0, cell.session), 0);
  const pipeline = cell.submit([module('sync')], 'pipeline', 'sync');
  assert.notEqual(cell.claim(pipeline, 0, cell.session), 0);
  cell.apply({ type: 'taskPause', task: 'sync', on: false, reason: '' });
  assert.notEqual(cell.claim(first, 0, cell.session), 0);
});

test('a name that is no task can be neither paused nor resumed', () => {
  const cell = new JobCell();
  cell.job('sync');
  for (const on of [true, false])
    assert.equal(
      cell.refusal({ type: 'taskPause', task: 'synk', on, reason: '' }),
      'REQUEST_INVALID',
    );
});
