/** The states and the search of a list of runs, and which of its runs an action then touches. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { jobOptionDigest } from '../../../../src/core/cell/spec/job-settings.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { shownState, type BulkAction } from '../../../../src/core/text/run-states.ts';
import { SkeinError } from '../../../../src/errors.ts';
import type { RunList, RunListOptions } from '../../../../src/runtime/api.ts';
import { runQueries } from '../../../../src/runtime/client/queries/runs.ts';
import {
  selectRuns,
  type SelectedRuns,
  type SelectionRequest,
} from '../../../../src/runtime/client/views/run-selection.ts';
import { stateOfRun } from '../../../../src/runtime/client/views/run-state.ts';
import { queueCounts } from '../../../../src/runtime/client/views/task-counts.ts';
import { BacklogCell, taskRun } from '../../../core/cell/support/backlog-cell.ts';
import { failed } from '../../../core/cell/support/cells.ts';
import { isWhole } from '../../../core/cell/support/halves.ts';
import { requestKeyFor } from '../../../../src/tasks/client/options.ts';

type RunFilter = Partial<RunListOptions>;

const HOUR_MS = 3_600_000;
const AS_RUN = { storeFrom: 9000 };

function listed({ state, now }: BacklogCell, filter: RunFilter = {}): RunList {
  const argument = { list: { limit: 100, ...filter } };
  const context = (): object => ({ now });
  return runToCompletion((slice) =>
    runQueries.runs.answer(state, argument, { slice, context } as never),
  ) as RunList;
}

/** Counts the runs now, and returns the function that selects them later. */
function counted(cell: BacklogCell, action: BulkAction, filter: RunFilter) {
  const { selection } = listed(cell, { limit: 1, selectsAll: true, ...filter });
  return (later = cell): SelectedRuns | SkeinError =>
    selected(later, { action, selection: selection! });
}

function selected(
  { state, now }: BacklogCell,
  request: Omit<SelectionRequest, 'requestKey'>,
): SelectedRuns | SkeinError {
  return runToCompletion((slice) =>
    selectRuns(state, { ...request, requestKey: 'key' }, now, slice),
  );
}

function idleOf(runs: SelectedRuns | SkeinError): readonly string[] {
  if (runs instanceof SkeinError) throw runs;
  return runs.idle;
}

function rerun(cell: BacklogCell, run: number, keepsDueTime = false): number {
  const requestKey = `rerun ${cell.index}`;
  const reply = cell.apply({
    type: 'rerun',
    requestKey,
    run,
    failedOnly: true,
    modules: [],
    keepsDueTime,
  });
  assert.ok(reply.type === 'run', JSON.stringify(reply));
  cell.apply({ type: 'waits', runs: [reply.run] });
  return reply.run;
}

test('lists and the queue give each job the same state', () => {
  const cell = new BacklogCell();
  const [repaired, failedTwice] = [cell.start().run, cell.start().run];
  for (const run of [repaired, failedTwice]) cell.finish(run, failed());
  cell.finish(rerun(cell, repaired));
  cell.finish(rerun(cell, failedTwice), failed());
  for (let count = 0; count < 2; count++) cell.start({ delayMs: HOUR_MS, debounce: 'ada' });
  cell.start();
  cell.claim(cell.start(AS_RUN).run, 0, cell.session);
  const expected = { executing: 1, ready: 1, delayed: 1, failed: 1 };
  const states = { ...expected, replaced: 1, rerun: 1, repaired: 1, succeeded: 1 };
  assert.deepEqual(listed(cell).states, states);
  assert.partialDeepStrictEqual(queueCounts(cell.state, cell.now).tasks, [expected]);
  for (const state of Object.keys(states) as (keyof typeof states)[])
    assert.deepEqual(listed(cell, { state }).runs.map(shownState), [state]);
  cell.now += 2 * HOUR_MS;
  assert.equal(listed(cell, { state: 'ready' }).count, 2);
});

test('only the newest retained attempt of a job counts as failed', () => {
  const cell = new BacklogCell();
  const stateOf = (run: number) => stateOfRun(cell.state, cell.state.runs.get(run)!, cell.now);
  const first = cell.start().run;
  cell.finish(first, failed());
  const second = rerun(cell, first);
  cell.finish(second, failed());
  const [third, fourth] = [0, 1].map(() => {
    const run = rerun(cell, second);
    cell.apply({ type: 'cancel', run, reason: '' });
    return run;
  }) as [number, number];
  const states = [first, second, third, fourth].map(stateOf);
  assert.deepEqual(states, ['rerun', 'failed', 'rerun', 'cancelled']);
  isWhole(cell);
  cell.apply({ type: 'retire', runs: [second, fourth] });
  assert.deepEqual([first, third].map(stateOf), ['failed', 'cancelled']);
  isWhole(cell);
});

test('the state of one failed job needs no scan of the other runs', (t) => {
  const cell = new BacklogCell();
  const [first, other] = [cell.start().run, cell.start().run];
  for (const run of [first, other]) cell.finish(run, failed());
  cell.finish(rerun(cell, first), failed());
  const { runs, finished } = cell.state;
  for (const all of [runs, finished]) t.mock.method(all, 'values', () => assert.fail('a scan'));
  const states = [first, other].map((run) => stateOfRun(cell.state, runs.get(run)!, cell.now));
  assert.deepEqual(states, ['rerun', 'failed']);
});

for (const [form, start] of [
  ['runs', AS_RUN],
  ['stored jobs', {}],
] as const)
  test(`finds ${form} by input, whole value, key and unique value`, () => {
    const cell = new BacklogCell();
    for (const customer of [1, 1, 2, 10, 12, 100])
      cell.start({ ...start, input: JSON.stringify({ customer }) });
    const input = JSON.stringify({ user: { id: 'W 1' }, tags: ['a"b'] });
    const unique = jobOptionDigest('./jobs.ts', 'mail', 'page-7');
    const { run } = cell.start({ ...start, input, unique, key: requestKeyFor('order 7') });
    const counts = (...texts: string[]): number[] =>
      texts.map((find) => listed(cell, { find }).count);
    assert.deepEqual(
      counts('customer=1', 'customer=', 'stomer=1', 'user=w 1', 'order'),
      [2, 0, 0, 0, 0],
    );
    const matching = ['w 1', 'id=w 1', 'user.id=W 1', 'tags=a"b', 'order 7', 'page-7'];
    assert.deepEqual(counts(...matching), [1, 1, 1, 1, 1, 1]);
    cell.finish(run, {
      ...failed(),
      error: { code: 'MODULE_FAILED', message: 'No route: status=503' },
    });
    assert.deepEqual(counts(...matching, 'no ROUTE', 'status=503'), [1, 1, 1, 1, 1, 1, 1, 1]);
    assert.deepEqual(counts('status=50'), [0]);
  });

test('does not find a stored job with a large input by the input of its trigger', () => {
  const cell = new BacklogCell({ ...taskRun('mail'), params: { input: '{"user":"ada"}' } });
  const { runId } = cell.start();
  cell.start({ inputFile: { cid: `bafkrei${'a'.repeat(52)}`, size: 100_000 } });
  const select = counted(cell, 'cancel', { state: 'ready', find: 'user=ada' });
  assert.deepEqual(idleOf(select()), [runId]);
});

test('selects no job that was accepted, fell due or failed after the count', () => {
  const cell = new BacklogCell();
  const [early, late] = [cell.start(), cell.start()];
  cell.finish(early.run, failed());
  const ready = cell.start();
  cell.start({ delayMs: 10 });
  const waiting = counted(cell, 'cancel', { state: 'ready' });
  const failures = counted(cell, 'rerun', { state: 'failed' });
  // This job has the same log time as the count.
  cell.start();
  cell.now += 20;
  cell.finish(late.run, failed());
  assert.deepEqual(idleOf(waiting()), [ready.runId]);
  assert.deepEqual(idleOf(failures()), [early.runId]);
});

function setPaused(cell: BacklogCell, run: number, on: boolean): void {
  cell.apply({ type: 'runPause', run, on, reason: '' });
}

test('selects no job that was resumed after the count, although a counted one has left', () => {
  const cell = new BacklogCell();
  const [resumed, leaving, ready] = [cell.start(AS_RUN), cell.start(AS_RUN), cell.start(AS_RUN)];
  setPaused(cell, resumed.run, true);
  const select = counted(cell, 'cancel', { state: 'ready' });
  cell.finish(leaving.run);
  setPaused(cell, resumed.run, false);
  assert.deepEqual(idleOf(select()), [ready.runId]);
});

test('selects no failure whose rerun was cancelled after the count', () => {
  const cell = new BacklogCell();
  const [again, leaving] = [cell.start(), cell.start()];
  for (const { run } of [again, leaving]) cell.finish(run, failed());
  const repair = rerun(cell, again.run);
  const select = counted(cell, 'rerun', { state: 'failed' });
  rerun(cell, leaving.run);
  cell.apply({ type: 'cancel', run: repair, reason: '' });
  assert.equal(listed(cell, { state: 'failed' }).count, 1);
  assert.deepEqual(idleOf(select()), []);
});

test('selects no job that has started in the millisecond of the count', () => {
  const cell = new BacklogCell();
  const [leaving, starting] = [cell.start(AS_RUN), cell.start(AS_RUN)];
  cell.claim(leaving.run, 0, cell.session);
  const select = counted(cell, 'cancel', { state: 'executing' });
  cell.apply({ type: 'cancel', run: leaving.run, reason: '' });
  cell.claim(starting.run, 0, cell.session);
  assert.deepEqual((select() as SelectedRuns).active, []);
});

test('a page selects only its own rows, each in the state that it showed', () => {
  const cell = new BacklogCell();
  const unlisted = cell.start(AS_RUN);
  const [started, due] = [cell.start(AS_RUN), cell.start({ delayMs: 10 })];
  const selection = listed(cell, { limit: 2 }).selection!;
  cell.claim(started.run, 0, cell.session);
  cell.now += 20;
  const runs = [unlisted, started, due].map(({ runId }) => runId);
  const found = selected(cell, { action: 'cancel', selection, runs });
  assert.deepEqual([idleOf(found), (found as SelectedRuns).active], [[due.runId], []]);
  assert.deepEqual(idleOf(selected(cell, { action: 'cancel', selection, runs: [] })), []);
  assert.deepEqual(idleOf(selected(cell, { action: 'rerun', selection })), []);
});

test('refuses the selection of another cell, and a damaged one', () => {
  const cell = new BacklogCell();
  cell.start();
  const whole = listed(cell).selection!;
  for (const selection of ['', whole.slice(0, -1), `${whole}0.`, `${whole}_ready`, `${whole}_x_.`])
    assert.throws(() => idleOf(selected(cell, { action: 'cancel', selection })), /must be that of/);
  const select = counted(cell, 'cancel', { state: 'ready' });
  assert.throws(() => idleOf(select(cell.split('other' as never))), /split or merged/);
});

test('the reducer spares a job that has started since the count, or is claimed ahead', () => {
  const cell = new BacklogCell();
  const jobs = [cell.start(AS_RUN), cell.start(AS_RUN), cell.start(AS_RUN), cell.start()];
  const idleSince = cell.now;
  cell.claim(jobs[0]!.run, 0, cell.session);
  const claims = [{ run: jobs[1]!.run, module: 0, session: cell.session }];
  assert.notDeepEqual(cell.apply({ type: 'claimBatch', claims, ahead: true }), {
    type: 'claims',
    fences: [0],
  });
  const runs = [...jobs.map(({ runId }) => runId), 'latest'];
  cell.start(AS_RUN);
  cell.apply({ type: 'cancelRuns', runs, idleSince, dropsJobs: false, reason: '' });
  const phases = (): string[] =>
    listed(cell)
      .runs.map(({ phase }) => phase)
      .toReversed();
  assert.deepEqual(
    phases().map((phase) => phase === 'cancelled'),
    [false, false, true, true, false],
  );
  cell.cancelWaiting();
  assert.deepEqual(
    phases().map((phase) => phase === 'cancelled'),
    [false, false, true, true, true],
  );
  isWhole(cell);
});

test('only a rerun with `keepsDueTime` keeps the time of a job that was not due', () => {
  for (const keepsDueTime of [true, false]) {
    const cell = new BacklogCell();
    const { run } = cell.start({ delayMs: HOUR_MS });
    const { dueAt } = listed(cell).runs[0]!;
    cell.now += 1000;
    cell.apply({ type: 'cancel', run, reason: '' });
    rerun(cell, run, keepsDueTime);
    assert.equal(listed(cell).runs[0]!.dueAt, keepsDueTime ? dueAt : undefined);
  }
});

test('a rerun that keeps a due time of next year can be stored and rerun again', () => {
  const cell = new BacklogCell();
  let { run } = cell.start({ delayMs: 365 * 24 * HOUR_MS });
  const { dueAt } = listed(cell).runs[0]!;
  for (let count = 0; count < 2; count++) {
    cell.apply({ type: 'cancel', run, reason: '' });
    run = rerun(cell, run, true);
    assert.equal(listed(cell).runs[0]!.dueAt, dueAt);
    isWhole(cell);
  }
});
