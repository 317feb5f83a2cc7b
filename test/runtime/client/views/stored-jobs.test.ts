/** Every view says the same about stored jobs as about the same jobs as runs. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  countWaitingJobs,
  hasWaitingJobs,
} from '../../../../src/core/cell/rules/backlog/cancel.ts';
import { findRunOrJob } from '../../../../src/core/cell/job-views/view.ts';
import { runToCompletion, Slice } from '../../../../src/core/lib/slice.ts';
import { demandsOf } from '../../../../src/features/elastic/core/demands.ts';
import { listTriggers } from '../../../../src/features/triggers/runtime/views.ts';
import { BACKLOG_BYTES_MAX } from '../../../../src/records/automation/trigger-limits.ts';
import type { RunList } from '../../../../src/runtime/api.ts';
import { runQueries } from '../../../../src/runtime/client/queries/runs.ts';
import { activeRuns } from '../../../../src/runtime/client/views/active-runs.ts';
import { queueView } from '../../../../src/runtime/client/views/queue-view.ts';
import { queueCounts } from '../../../../src/runtime/client/views/task-counts.ts';
import { BacklogCell, taskRun } from '../../../core/cell/support/backlog-cell.ts';
import { isWhole } from '../../../core/cell/support/halves.ts';

const HOUR_MS = 3_600_000;

/** @param storeFrom Four lets the first jobs be runs, as in a real cluster. */
function cellWithJobs(storeFrom: number): BacklogCell {
  const cell = new BacklogCell();
  cell.deploy(taskRun('remind'));
  for (let user = 0; user < 40; user++) {
    cell.now += 10;
    const delay = user % 2 === 0 && { task: 'remind', delayMs: (1 + user) * HOUR_MS };
    const { run } = cell.start({ ...delay, input: `{"user":${user}}`, storeFrom });
    cell.apply({ type: 'waits', runs: [run] });
  }
  return cell;
}

const [asRuns, stored] = [cellWithJobs(9000), cellWithJobs(4)];

function assertSame(view: (cell: BacklogCell) => unknown): void {
  assert.deepEqual(view(stored), view(asRuns));
}

const context = (): object => ({});

function listed({ state }: BacklogCell, argument: object): RunList {
  return runToCompletion((slice) =>
    runQueries.runs.answer(state, argument, { slice, context } as never),
  ) as RunList;
}

test('counts, the queue, demands and triggers include stored jobs', () => {
  assert.equal(stored.state.backlog.size, 36);
  assertSame(({ state, now }) => ({ ...queueCounts(state, now), load: 0 }));
  assertSame(({ state, now }) => ({ ...queueView(state, now), waitingRuns: [] }));
  assertSame(({ state, now }) => demandsOf(state, now));
  assertSame(({ state }) => listTriggers(state));
  assertSame(({ state, now }) => {
    const active = runToCompletion((slice) => activeRuns(state, [], { now }, slice));
    return [active.waitingCount, active.waiting.map(({ count, text }) => [count, text])];
  });
});

test('lists, their filters and their pages include stored jobs', () => {
  const some = listed(asRuns, { list: { limit: 10 } }).runs[7]!;
  for (const filter of [
    {},
    { name: 'rem*' },
    { phase: 'queued' },
    { status: 'running' },
    { trigger: 'schedule' },
    { find: 'mai' },
    { find: '{"user":1' },
    { find: 'user=1' },
    { state: 'delayed' },
    { state: 'ready', find: 'user' },
    { state: 'failed' },
    { find: some.shortId },
    { find: some.shortId.slice(0, 1) },
    { submittedMin: some.submittedAt },
    { byName: true },
    { byName: true, find: 'user' },
  ])
    assertSame((cell) => {
      const pages = [listed(cell, { list: { limit: 7, ...filter } })];
      while (pages.at(-1)!.next !== '')
        pages.push(listed(cell, { list: { limit: 7, ...filter, after: pages.at(-1)!.next } }));
      return pages;
    });
  assertSame((cell) => listed(cell, { limit: 30, phase: 'running' }));
});

test('a search of the inputs yields, and lists a job once if it is promoted meanwhile', () => {
  const cell = cellWithJobs(0);
  const argument = { list: { limit: 100, find: 'user' } };
  const ids = ({ runs }: RunList): string[] => runs.map(({ runId }) => runId);
  const expected = ids(listed(cell, argument));
  const search = runQueries.runs.answer(cell.state, argument, {
    slice: new Slice(1),
    context,
  } as never);
  assert.equal(search.next().done, false);
  cell.promote(cell.state.backlog.jobs.last!.number);
  assert.deepEqual(ids(runToCompletion(() => search) as RunList), expected);
});

test('a stored job is found by its ID, a prefix of it or as the latest', () => {
  for (const { runId, shortId } of asRuns.state.runs.values())
    for (const text of [runId, shortId, shortId.slice(0, 3), shortId[0]!, 'latest'])
      assertSame(({ state }) => findRunOrJob(state, text)?.runId);
});

test('a stored job whose delay has passed counts as ready', () => {
  const { state, now } = stored;
  const { ready, delayed } = queueCounts(state, now + 10.5 * HOUR_MS).tasks[1]!;
  assert.deepEqual([ready, delayed], [3, 17]);
  assert.equal(queueView(state, now + 10.5 * HOUR_MS).modules.ready, 23);
});

test('cancelling a task leaves its executing jobs, its later ones and other tasks', () => {
  const cell = cellWithJobs(4);
  const executing = [...cell.state.runs.values()].find(({ spec }) => spec.name === 'mail')!;
  cell.claim(executing.number, 0, cell.session);
  const selection = { task: 'mail', acceptedBy: cell.now };
  cell.now += 1;
  cell.start();
  assert.equal(countWaitingJobs(cell.state, selection), 19);
  cell.apply({ type: 'cancelJobs', ...selection, reason: '' });
  assert.equal(hasWaitingJobs(cell.state, selection), false);
  assert.deepEqual(
    queueCounts(cell.state, cell.now).tasks.map((one) => [one.executing, one.ready, one.delayed]),
    [
      [1, 1, 0],
      [0, 0, 20],
    ],
  );
  isWhole(cell);
});

test('status warns about a backlog at 80 %', () => {
  const cell = new BacklogCell();
  const codes = () => queueCounts(cell.state, cell.now).warnings!.map(({ code }) => code);
  cell.start();
  cell.state.backlog.bytes = 0.79 * BACKLOG_BYTES_MAX;
  assert.deepEqual(codes(), []);
  cell.state.backlog.bytes = 0.8 * BACKLOG_BYTES_MAX;
  assert.deepEqual(codes(), ['backlog-full']);
});
