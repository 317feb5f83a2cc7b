/** A stored job behaves as its run would. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { findRunOrJob } from '../../../../src/core/cell/job-views/view.ts';
import { holdEffects, stopForRehearsal } from '../../../../src/core/cell/lost-history.ts';
import { LEVEL, LEVEL_MIN } from '../../../../src/core/cell/spec/level.ts';
import { fromPieces } from '../../../../src/core/cell/snapshot/restore.ts';
import { encodeBody, sectionOf, toSections } from '../../../../src/core/cell/snapshot/snapshot.ts';
import { countOlderJobs } from '../../../../src/features/triggers/core/waiting.ts';
import {
  BACKLOG_BYTES_MAX,
  JOB_BACKLOG_MAX,
} from '../../../../src/records/automation/trigger-limits.ts';
import { BacklogCell, taskRun } from '../support/backlog-cell.ts';
import { hooks } from '../support/cells.ts';
import { copyOf, isWhole } from '../support/halves.ts';
import { DELAY_MS_MAX } from '../../../../src/records/limits.ts';
import { allRoots } from '../../../../src/runtime/blobs/roots.ts';
import { needsCurrentLevel, withJobSettings } from '../../../../src/core/cell/spec/job-settings.ts';
import { unknownAt } from '../../../../src/core/cell/spec/versioned-fields.ts';
import { cid } from '../support/files-cells.ts';

const HOUR_MS = 3_600_000;
const inputFile = { cid, size: 100_000 };

for (const [name, job] of Object.entries({
  'no input': {},
  'an input': { input: '{"user":"é"}' },
  'a delay and debounce': { input: '1', delayMs: HOUR_MS, debounce: 'd' },
  'a time': { delayMs: HOUR_MS, dueAt: 1_900_000_000_000 },
  'a rate limit': { limits: [{ key: 'crm', max: 5, perMs: 1000 }] },
  'a large input': { inputFile },
  'a delay of 100 years': { delayMs: DELAY_MS_MAX },
  'a delay of zero': { delayMs: 0 },
  'unique, a mutex and a limit': {
    unique: 'u',
    limits: [
      { key: 'user', max: 1 },
      { key: 'smtp', max: 5 },
    ],
  },
}))
  test(`a stored job with ${name} becomes the run that it would have been`, () => {
    const [direct, stored] = [new BacklogCell(), new BacklogCell()];
    const { run, runId } = direct.start({ ...job, storeFrom: JOB_BACKLOG_MAX });
    assert.deepEqual(stored.start(job), { type: 'run', run, runId, duplicate: false });
    assert.equal(stored.state.runs.size, 0);
    const expected = direct.state.runs.get(run)!;
    assert.deepEqual(findRunOrJob(copyOf(stored).state, runId)!.spec, expected.spec);
    stored.promote(run);
    direct.apply({ type: 'waits', runs: job.delayMs === 0 ? [] : [run] });
    Object.assign(expected, { wasStored: true, revision: stored.index });
    if (job.delayMs === 0) return assert.deepEqual(stored.state.runs.get(run)!.spec, expected.spec);
    assert.deepEqual(sectionOf(stored.state.runs.get(run)!).encode(), sectionOf(expected).encode());
    isWhole(stored);
  });

test('a repeated key returns the job before and after its promotion, which happens once', () => {
  const cell = new BacklogCell();
  const first = cell.start({ key: 'k' });
  assert.deepEqual(cell.start({ key: 'k' }), { ...first, duplicate: true });
  cell.promote(first.run, first.run);
  cell.finish(first.run);
  cell.promote(first.run);
  assert.deepEqual(cell.start({ key: 'k' }), { ...first, duplicate: true });
  assert.deepEqual([cell.phase(first.run), cell.state.backlog.size], ['succeeded', 0]);
  assert.deepEqual([cell.state.backlog.bytes, cell.state.backlog.lanes.size], [0, 0]);
});

test('cancel and pause work on a stored job, and a removal is refused', () => {
  const cell = new BacklogCell();
  const [a, b, c] = [cell.start().run, cell.start().run, cell.start().run];
  cell.apply({ type: 'cancel', run: b, reason: 'no' });
  cell.apply({ type: 'runPause', run: a, on: true, reason: 'wait' });
  assert.equal(cell.refusal({ type: 'remove', run: c }), 'RUN_LIVE');
  assert.deepEqual([cell.phase(a), cell.phase(b), cell.phase(c)], ['paused', 'cancelled', 'none']);
  isWhole(cell);
  assert.deepEqual([...copyOf(cell).state.runs.keys()], [b, a]);
});

test('debounce replaces stored jobs and runs alike, but not a job that is due', () => {
  const cell = new BacklogCell();
  const job = { delayMs: HOUR_MS, debounce: 'd' };
  const run = cell.start({ ...job, storeFrom: 100 }).run;
  const stored = cell.start(job).run;
  const next = cell.start({ ...job, storeFrom: 100 }).run;
  const due = cell.start(job).run;
  cell.now += HOUR_MS;
  const last = cell.start(job).run;
  for (const number of [run, stored, next])
    assert.equal(cell.state.runs.get(number)!.cancelCode, 'debounced');
  assert.deepEqual(
    Array.from(cell.state.backlog.jobs.from(), ({ number }) => number),
    [due, last],
  );
});

test('unique returns a stored job', () => {
  const cell = new BacklogCell();
  const { runId } = cell.start({ unique: 'u' });
  assert.equal(cell.start({ unique: 'u' }).runId, runId);
  assert.equal(cell.state.backlog.size, 1);
});

test('stored jobs keep their code and outlast their trigger, unless --waiting updates them', () => {
  const cell = new BacklogCell();
  const [a, b] = [cell.start().run, cell.start().run];
  const older = () => countOlderJobs(cell.state, cell.state.tables.triggers.rows.get('mail')![0]!);
  const codeOf = (run: number): string => {
    cell.promote(run);
    const fence = cell.claim(run, 0, cell.session);
    const code = Object.keys(cell.state.runs.get(run)!.spec.bundles).join();
    cell.apply({ type: 'cancel', run, reason: '' });
    return fence === 0 ? 'not claimed' : code;
  };
  cell.deploy(taskRun('mail', {}, 'second'));
  assert.deepEqual(older(), { updated: 0, executing: 0, kept: 2 });
  assert.equal(codeOf(a), 'code');
  cell.deploy(taskRun('mail', {}, 'third'), '--waiting');
  assert.deepEqual(older(), { updated: 1, executing: 0, kept: 0 });
  assert.equal(codeOf(b), 'third');
  const c = cell.start().run;
  cell.deploy(taskRun('mail', {}, 'fourth'), '--waiting');
  cell.deploy(taskRun('mail', {}, 'fifth'));
  const d = cell.start().run;
  isWhole(cell);
  cell.apply({ type: 'trigger', action: 'remove', name: 'mail', row: '', value: '', wall: 1 });
  isWhole(cell);
  assert.deepEqual([codeOf(c), codeOf(d)], ['fourth', 'fifth']);
});

test('a stored job that has missed its deadline fails, although its window is full', () => {
  const cell = new BacklogCell({ ...taskRun('mail'), deadlineMs: 1000 });
  const runs = Array.from({ length: 6 }, () => cell.start().run);
  assert.equal(cell.fillWindows(4).length, 4);
  cell.now += 1000;
  cell.fillWindows(4);
  assert.deepEqual([cell.phase(runs[4]!), cell.phase(runs[5]!)], ['failed', 'failed']);
});

test('a full backlog refuses a task that has filled it, but not another', () => {
  const cell = new BacklogCell();
  cell.deploy(taskRun('reset'));
  for (let count = 0; count < 10_000; count++) cell.start();
  cell.state.backlog.bytes = BACKLOG_BYTES_MAX;
  assert.deepEqual(cell.fire(), { type: 'skipped', reason: 'full', detail: '1000000' });
  assert.equal(cell.fire({ task: 'reset' }).type, 'run');
  cell.state.backlog.bytes *= 1.1;
  assert.equal(cell.fire({ task: 'reset' }).type, 'skipped');
  assert.equal(cell.fire({ task: 'reset', storeFrom: 100 }).type, 'run');
});

test('a restore pauses the queue of a task whose stored jobs have effects', () => {
  const cell = new BacklogCell(taskRun('mail', { effectful: true }));
  cell.deploy(taskRun('refresh', { hasNoEffects: true }));
  cell.start();
  cell.start({ task: 'refresh' });
  assert.deepEqual(holdEffects(cell.state, 'restore', cell.now).tasks, ['mail']);
  assert.deepEqual([...cell.state.tables.taskPauses.rows.keys()], ['mail']);
});

test('a restore holds the jobs that have not begun only by the pause of their task', () => {
  const cell = new BacklogCell(taskRun('mail', { effectful: true }));
  cell.start({ storeFrom: 100 });
  const { runs, tasks } = holdEffects(cell.state, 'restore', cell.now);
  assert.deepEqual([cell.state.runs.size, runs, tasks], [1, [], ['mail']]);
});

test('a restore pauses a task that says nothing about its effects, except in a rehearsal', () => {
  for (const storeFrom of [0, 100])
    for (const [level, isRehearsal, tasks] of [
      [LEVEL, false, ['mail']],
      [LEVEL, true, undefined],
      [LEVEL_MIN, false, undefined],
    ] as const) {
      const cell = new BacklogCell();
      cell.start({ storeFrom });
      cell.state.level = level;
      const held = holdEffects(cell.state, 'restore', cell.now, isRehearsal);
      assert.deepEqual([held.runs, held.tasks], [[], tasks]);
    }
});

test('a restore pauses a claimed job singly only if it is effectful', () => {
  for (const effectful of [true, false]) {
    const cell = new BacklogCell(taskRun('mail', { effectful }));
    cell.claim(cell.start({ storeFrom: 100 }).run, 0, cell.session);
    const { runs, tasks } = holdEffects(cell.state, 'restore', cell.now);
    assert.deepEqual([runs.length, tasks], effectful ? [1, undefined] : [0, ['mail']]);
  }
});

test('a rehearsal drops the stored jobs, and counts them', () => {
  const cell = new BacklogCell();
  cell.start();
  cell.start();
  assert.equal(stopForRehearsal(cell.state, cell.now), 2);
  assert.equal(cell.state.backlog.lanes.size, 0);
});

test('a salvage keeps the pages that are intact', () => {
  const cell = new BacklogCell();
  for (let count = 0; count < 1100; count++) cell.start();
  const sections = toSections(cell.state);
  const body = encodeBody(sections);
  const firstPage = body.findIndex((section) => Array.isArray(section) && section[0] === 'jobs');
  assert.equal(
    fromPieces(sections.header, body.toSpliced(firstPage + 1, 1), hooks).backlog.size,
    1100 - 512,
  );
});

test('a large input is retained while any stored job has it, and reaches new code', () => {
  const cell = new BacklogCell();
  const { run } = cell.start({ inputFile });
  cell.deploy(taskRun('reset'));
  cell.start({ task: 'reset', inputFile });
  cell.cancelWaiting('reset');
  assert.ok(allRoots(copyOf(cell).state).has(inputFile.cid));
  cell.deploy(taskRun('mail', {}, 'second'), '--waiting');
  cell.promote(run);
  assert.equal(cell.state.backlog.inputFiles.size, 0);
  assert.notEqual(cell.claim(run, 0, cell.session), 0);
  const { bundles, modules } = cell.state.runs.get(run)!.spec;
  assert.deepEqual([Object.keys(bundles), modules[0]!.files!.inputs.length], [['second'], 1]);
  assert.ok(allRoots(cell.state).has(inputFile.cid));
});

test('the previous release gets no job that it cannot run, as settings or as a run', () => {
  for (const [job, isNew] of [
    [{ delayMs: 30 * 24 * HOUR_MS, limits: [{ key: 'a', max: 1 }] }, false],
    [{ delayMs: 30 * 24 * HOUR_MS + 1 }, true],
    [{ limits: [{ key: 'a', max: 1, perMs: 1 }] }, true],
    [{ inputFile }, true],
  ] as const) {
    assert.equal(needsCurrentLevel(job), isNew);
    assert.equal(unknownAt(10, withJobSettings(taskRun('mail'), job)) !== undefined, isNew);
  }
});
