/** The options of a job, from their checks to their effect in the reducer. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { TASK_EXPORT } from '../../../src/core/cell/spec/task-modules.ts';
import type { Reply, RunSpec } from '../../../src/core/cell/spec/types.ts';
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import { areAllRunsParked } from '../../../src/core/cell/waits/status.ts';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
import { runWaitText } from '../../../src/core/plan/explain/waits.ts';
import { jobFields } from '../../../src/pipeline/jobs/job-fields.ts';
import { withJobOptions } from '../../../src/pipeline/jobs/with-job-options.ts';
import { isSameRun } from '../../../src/upgrade/requests/same-run.ts';
import { module, spec, start, TestCell, type ModuleSketch } from '../../core/cell/support/cells.ts';
import { copyOf } from '../../core/cell/support/halves.ts';

const HOUR_MS = 3_600_000;
const DEBOUNCED = { delay: '1s', debounce: 'page' };

function task(name = 'mail', sketch: ModuleSketch = {}, sourceName = './jobs.ts'): RunSpec {
  const action = { type: 'bundle', bundle: 'code', export: TASK_EXPORT, sourceName } as const;
  return { ...spec([module(name, [], { action, ...sketch })], name), bundles: { code: 'old' } };
}

function job(options: object, run = task()): RunSpec {
  return withJobOptions(run, jobFields(options), { name: run.name, now: start });
}

function newCell(): TestCell {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  return cell;
}

function runOf(cell: TestCell, reply: Reply): RunRecord {
  assert.ok(reply.type === 'run', JSON.stringify(reply));
  return cell.state.runs.get(reply.run)!;
}

function submit(cell: TestCell, run: RunSpec): RunRecord {
  return runOf(cell, cell.apply({ type: 'submit', requestKey: `job-${cell.index}`, spec: run }));
}

function pass(cell: TestCell, ms: number): void {
  cell.now += ms;
  cell.apply({ type: 'waits', runs: [...cell.state.runs.keys()], agreedWall: cell.now });
}

test('refuses options that are ambiguous or cannot work', () => {
  const cases: [object, RegExp, RunSpec?][] = [
    [{ delay: 30 }, /needs a unit, as in '30ms' or '30s'/],
    [{ delay: '30' }, /must be a valid Date, or .*; found "30"$/],
    [
      { delay: '2030-01-01T10:00' },
      /without an offset from UTC; add one, as in '2030-01-01T10:00Z'/,
    ],
    [{ delay: '2030-01-01 10:00:30' }, /without an offset .* '2030-01-01T10:00:30Z'/],
    [{ delay: '2030-13-01T10:00' }, /must be a valid Date, or/],
    [{ delay: '0.30000000000000004' }, /must be a valid Date, or/],
    [{ delay: new Date(NaN) }, /must be a valid Date, or/],
    [{ delay: '36526d' }, /the limit is 36525 d/],
    [{ limit: { key: 'a', max: 1, per: 1000 } }, /`limit.per` must be from 1ms to 30d/],
    [{ mutex: 'a', limit: { key: 'a', max: 1, per: '1s' } }, /different values of `per`/],
    [{ delay: '2m' }, /would miss its `deadline`/, { ...task(), deadlineMs: 60_000 }],
    [{ debounce: '30s' }, /is a key and needs a `delay`/],
    [{ unique: 7 }, /`unique` must be a string/],
    [{ ...DEBOUNCED, unique: 'page' }, /only one of them/],
    [{ mutex: '' }, /`mutex` must be a string/],
    [{ mutex: '\0group deploy' }, /`mutex` must be a string/],
    [{ limit: 5 }, /must be \{ key, max \}/],
    [{ limit: { key: 'api', max: 5, duration: 1000 } }, /must be \{ key, max \}/],
    [{ mutex: 'user' }, /is an option of tasks/, spec([module('a')])],
  ];
  for (const [options, message, run] of cases)
    assert.throws(() => job(options, run), { code: 'OPTION_INVALID', message });
});

test('accepts a computed delay with many decimals', () => {
  const cases = [
    [`${1000 / 3}ms`, 333],
    [`${0.1 + 0.2}s`, 300],
    [`${1 / 3}h`, 1_200_000],
    [`${0.1 + 0.2 - 0.3}s`, 0],
  ] as const;
  for (const [delay, ms] of cases)
    assert.equal(job({ delay }).modules.at(-1)!.durationMs, ms, delay);
});

test("a job adds to its task's limits, and cannot loosen them", () => {
  const own = { key: 'api', max: 2 };
  const limited = task('mail', { policy: { limits: [own] } });
  const { modules } = job({ mutex: '${{ a }}', limit: { key: 'api', max: 9 } }, limited);
  assert.deepEqual(modules[0]!.policy!.limits, [own, { key: '${{ a }}', max: 1 }]);
});

test('a delay counts from the submission, and a time in the past is due at once', () => {
  const cell = newCell();
  const later = submit(cell, job({ delay: new Date(start + 10_000) }));
  const past = submit(cell, job({ delay: new Date(0) }));
  pass(cell, 9000);
  assert.equal(past.modules[0]!.phase, 'ready');
  assert.equal(runWaitText(later), 'delayed until 2023-11-14T22:13:30Z');
  pass(cell, 1000);
  assert.equal(later.modules[0]!.phase, 'ready');
});

test('a delay ends by the agreed wall clock, whatever the log time and the client say', () => {
  const cell = newCell();
  const agreedWall = start + 3 * HOUR_MS;
  const accept = (delay: unknown): RunRecord => {
    const requestKey = `job-${cell.index}`;
    return runOf(
      cell,
      cell.apply({ type: 'submit', requestKey, spec: job({ delay }), agreedWall }),
    );
  };
  const jobs = [accept('1h'), accept(new Date(agreedWall + HOUR_MS))];
  const phasesAt = (clock: { agreedWall?: number }): string => {
    cell.apply({ type: 'waits', runs: jobs.map(({ number }) => number), ...clock });
    return jobs.map(({ modules }) => modules[0]!.phase).join();
  };
  cell.now += 9 * HOUR_MS;
  assert.equal(phasesAt({}), 'waiting,waiting');
  assert.equal(phasesAt({ agreedWall: agreedWall + HOUR_MS - 1 }), 'waiting,waiting');
  const restored = copyOf(cell).state.runs.get(jobs[0]!.number)!;
  assert.equal(runWaitText(restored), 'delayed until 2023-11-15T02:13:20Z');
  assert.equal(phasesAt({ agreedWall: agreedWall + HOUR_MS }), 'ready,ready');
});

test('a delay that was accepted without the wall clock follows log time', () => {
  const cell = newCell();
  const { number, modules } = submit(cell, job({ delay: '1h' }));
  cell.apply({ type: 'waits', runs: [number], agreedWall: start + 9 * HOUR_MS });
  assert.equal(modules[0]!.phase, 'waiting');
  assert.equal(areAllRunsParked(cell.state), false);
  cell.now += HOUR_MS;
  cell.apply({ type: 'waits', runs: [number], agreedWall: 1 });
  assert.equal(modules[0]!.phase, 'ready');
});

test('log time may be corrected during a delay, unless the job has a deadline', () => {
  const cell = newCell();
  const delay = new Date(start + HOUR_MS);
  submit(cell, job({ delay }));
  pass(cell, 1);
  assert.equal(areAllRunsParked(cell.state), true);
  submit(cell, job({ delay }, { ...task(), deadlineMs: 2 * HOUR_MS }));
  pass(cell, 1);
  assert.equal(areAllRunsParked(cell.state), false);
});

test('debounce replaces only a delayed job of the same file, task and key', () => {
  const cell = newCell();
  submit(cell, job(DEBOUNCED));
  pass(cell, 1000);
  const { number } = submit(cell, job(DEBOUNCED));
  submit(cell, job({ ...DEBOUNCED, debounce: 'Page' }));
  submit(cell, job(DEBOUNCED, task('index')));
  submit(cell, job(DEBOUNCED, task('mail', {}, './shop.ts')));
  for (const one of [copyOf(cell), cell]) {
    submit(one, job(DEBOUNCED));
    assert.deepEqual([...one.state.finished.keys()], [number]);
  }
});

test('unique returns only an unfinished job of the same file, task and value', () => {
  const cell = newCell();
  const unique = `any\ntext ${'x'.repeat(5000)}`;
  const first = submit(cell, job({ unique }));
  submit(cell, job({ unique: 'other' }));
  submit(cell, job({ unique }, task('index')));
  submit(cell, job({ unique }, task('mail', {}, './shop.ts')));
  const second = { type: 'submit', requestKey: 'second', spec: job({ unique }) } as const;
  const joined = { type: 'run', run: 0, runId: first.runId, duplicate: true };
  assert.deepEqual(cell.apply(second), joined);
  assert.equal(cell.state.runs.size, 4);
  cell.apply({ type: 'cancel', run: first.number, reason: '' });
  assert.deepEqual(copyOf(cell).state.requests, cell.state.requests);
  assert.deepEqual(cell.apply(second), joined);
  assert.notEqual(submit(cell, job({ unique })).runId, first.runId);
});

test('the rerun of a unique job always starts, and later requests get it', () => {
  const cell = newCell();
  const spec = job({ unique: 'page' });
  const { number: run } = submit(cell, spec);
  cell.apply({ type: 'cancel', run, reason: '' });
  const newer = submit(cell, spec);
  const { runId } = runOf(
    cell,
    cell.apply({ type: 'rerun', requestKey: 'again', run, failedOnly: false, modules: [] }),
  );
  cell.apply({ type: 'cancel', run: newer.number, reason: '' });
  const reply = cell.apply({ type: 'submit', requestKey: 'later', spec });
  assert.deepEqual(reply, { type: 'run', run: 0, runId, duplicate: true });
});

test('a job that is cancelled during its delay runs no cleanup', () => {
  const cell = newCell();
  const condition = { text: 'always()', under: 15, open: false };
  const run = submit(cell, job({ delay: '1h' }, task('mail', { condition })));
  pass(cell, 1);
  cell.apply({ type: 'cancel', run: run.number, reason: '' });
  assert.equal(run.phase, 'cancelled');
});

test('a rerun skips delay and debounce, and keeps the mutex', () => {
  for (const failedOnly of [false, true]) {
    const cell = newCell();
    const { number: run } = submit(cell, job({ ...DEBOUNCED, mutex: 'user' }));
    const newer = submit(cell, job(DEBOUNCED));
    const rerun = runOf(
      cell,
      cell.apply({ type: 'rerun', requestKey: 'again', run, failedOnly, modules: [] }),
    );
    pass(cell, 0);
    assert.deepEqual([rerun.modules[0]!.phase, newer.modules[0]!.phase], ['ready', 'waiting']);
    assert.deepEqual(rerun.spec.modules[0]!.policy!.limits, [{ key: 'user', max: 1 }]);
  }
});

test("a key compares a job's file, task and input, but not its code or options", () => {
  const upload = (cid: string): RunSpec => ({
    ...task(),
    params: { input: { kind: 'file', cid, name: 'input.txt', size: 1, count: 1 } },
  });
  const map = (...values: string[]): RunSpec =>
    task('mail', { foreach: { source: { type: 'list', values }, failFast: true, parallelMax: 0 } });
  const runs = [
    task(),
    task('index'),
    task('mail', {}, './shop.ts'),
    { ...task(), params: { input: '1' } },
    upload('a'),
    upload('b'),
    map('1'),
    map('1', '2'),
  ];
  for (const asked of runs) {
    const deployed = job(DEBOUNCED, { ...asked, bundles: { code: 'new' } });
    const same = runs.filter((stored) =>
      runToCompletion((slice) => isSameRun(deployed, stored, slice)),
    );
    assert.deepEqual(same, [asked]);
  }
});
