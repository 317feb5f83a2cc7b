/** Which stored jobs the leader promotes. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nextPromotionAt, PROMOTION_LEAD_MS } from '../../../../src/core/cell/backlog/window.ts';
import { BacklogCell, taskRun } from '../support/backlog-cell.ts';
import { failed } from '../support/cells.ts';
import { cellId, type CellId } from '../../../../src/core/lib/ids.ts';
import { chunksOf, successor } from '../support/halves.ts';

const times = <T>(length: number, make: () => T): T[] => Array.from({ length }, make);

test('each task gets a window, which is filled in order as its jobs finish', () => {
  const cell = new BacklogCell();
  cell.deploy(taskRun('reset'));
  const mails = times(20, () => cell.start().run);
  const reset = cell.start({ task: 'reset' }).run;
  assert.deepEqual(cell.fillWindows(5), [...mails.slice(0, 5), reset]);
  assert.deepEqual(cell.fillWindows(5), []);
  cell.finish(mails[0]!);
  assert.deepEqual(cell.fillWindows(5), [mails[5]]);
});

test('delayed jobs are promoted shortly before they are due, earliest first', () => {
  const cell = new BacklogCell();
  const [late, early] = [60_000, 30_000].map((delayMs) => cell.start({ delayMs }).run);
  assert.equal(nextPromotionAt(cell.state, cell.times), cell.now + 30_000 - PROMOTION_LEAD_MS);
  cell.now = nextPromotionAt(cell.state, cell.times) - 1;
  assert.deepEqual(cell.fillWindows(5), []);
  cell.now += 60_000;
  assert.deepEqual(cell.fillWindows(5), [early, late]);
});

test('the jobs of one mutex take one place, and do not hold up the others', () => {
  const cell = new BacklogCell();
  const blocked = times(50, () => cell.start({ limits: [{ key: 'ada', max: 1 }] }).run);
  const other = cell.start({ limits: [{ key: 'bob', max: 1 }] }).run;
  const free = times(10, () => cell.start().run);
  assert.deepEqual(cell.fillWindows(5), [...blocked.slice(0, 3), other, ...free.slice(0, 3)]);
  for (const run of [blocked[0]!, other]) cell.finish(run);
  assert.deepEqual(cell.fillWindows(5), [blocked[3], free[3]]);
});

test('a job that waits for a retry frees its place', () => {
  const retry = { attempts: 3, backoffMs: 60_000, factor: 1, jitter: false, capMs: 60_000 };
  const cell = new BacklogCell(taskRun('mail', { retry }));
  const runs = times(10, () => cell.start().run);
  cell.fillWindows(5);
  cell.promote(runs[0]!);
  cell.result(runs[0]!, 0, cell.claim(runs[0]!, 0, cell.session), failed());
  assert.deepEqual(cell.fillWindows(5), [runs[5]]);
});

test('a side that yields promotes only its own jobs', () => {
  const cell = new BacklogCell();
  times(10, () => cell.start());
  const minority = cell.split(successor, { yields: true });
  const own = minority.start().run;
  assert.deepEqual(minority.fillWindows(5), [own]);
});

test('a job with a delay of 0 is due after the clock is set back', () => {
  const cell = new BacklogCell();
  const { run } = cell.start({ delayMs: 0 });
  cell.now -= 3_600_000;
  assert.deepEqual(cell.fillWindows(5), [run]);
});

test('a job with a limit and no delay is due although its time is ahead of the clocks', () => {
  const cell = new BacklogCell();
  const { run } = cell.start({ limits: [{ key: 'ada', max: 1 }] });
  cell.now -= 3_600_000;
  assert.deepEqual(cell.fillWindows(5), [run]);
});

test('jobs that no node can run do not hold up those of a version with other requirements', () => {
  const requires = { labels: ['misspelled'] };
  const cell = new BacklogCell(taskRun('mail', { requires }));
  times(5, () => cell.start());
  assert.equal(cell.fillWindows(4).length, 4);
  cell.deploy(taskRun('mail', { requires }, 'same requirements'));
  cell.start();
  assert.deepEqual(cell.fillWindows(4), []);
  cell.deploy(taskRun('mail'));
  const { run } = cell.start();
  assert.deepEqual(cell.fillWindows(4), [run]);
});

test('the runs of an interrupted merge take no place in the window', () => {
  const old = new BacklogCell();
  const own = old.start().run;
  const cell = old.split(successor);
  cell.apply({ type: 'rival', cell: old.state.cellId as CellId, to: 'gone' });
  const source = cell.split(cellId('0123456789abcdef0123456789abcdef'), { yields: true });
  times(4, () => source.start({ storeFrom: 100 }));
  for (const chunk of chunksOf(source.state)) cell.adopt(source.state.cellId as CellId, chunk);
  assert.deepEqual(cell.fillWindows(4), [own]);
});

test('debounce replaces a stored job after log time has jumped ahead', () => {
  const cell = new BacklogCell();
  const { now } = cell;
  const older = cell.start({ delayMs: 60_000, debounce: 'd' });
  cell.now += 3_600_000;
  cell.promote();
  cell.now = now + 1000;
  cell.start({ delayMs: 60_000, debounce: 'd' });
  assert.equal(cell.state.runs.get(older.run)?.phase, 'cancelled');
});

/** Runs one job at a time through a window with one place, and returns the keys in that order. */
function keysInOrder(cell: BacklogCell, count: number, each = (): unknown => undefined): string {
  return times(count, () => {
    const [run] = cell.fillWindows(1, 1);
    const key = cell.state.runs.get(run!)!.spec.jobLimits?.[0]!.key ?? '-';
    cell.finish(run!);
    each();
    return key[0];
  }).join('');
}

test('chains and the jobs without one take turns, however many jobs each has', () => {
  const cell = new BacklogCell();
  times(9, () => cell.start());
  for (const key of 'ab') times(9, () => cell.start({ limits: [{ key, max: 100 }] }));
  cell.start({ limits: [{ key: 'c', max: 1 }] });
  assert.equal(keysInOrder(cell, 10), 'abc-ab-ab-');
});

test('a stream of jobs with a key each starves neither a chain nor the other jobs', () => {
  const cell = new BacklogCell();
  times(5, () => cell.start());
  times(5, () => cell.start({ limits: [{ key: 'a', max: 100 }] }));
  const keys = keysInOrder(cell, 40, () => {
    cell.now += 1000;
    cell.start({ limits: [{ key: `x${cell.index}`, max: 1 }] });
  });
  assert.equal(keys.replaceAll('x', ''), 'a-a-a-a-a-');
});

test('jobs that wait for a rate take no place, and stay records until shortly before', () => {
  const cell = new BacklogCell();
  const limits = [{ key: 'crm', max: 2, perMs: 60_000 }];
  const early = cell.start({ limits }).run;
  const slow = times(9, () => cell.start({ limits }).run);
  cell.finish(early);
  cell.finish(slow[0]!);
  cell.promote(slow[1]!);
  const other = cell.start().run;
  assert.deepEqual(cell.fillWindows(1, 1), [other]);
  cell.finish(other);
  assert.deepEqual(cell.fillWindows(9), []);
  cell.now += 60_000 - PROMOTION_LEAD_MS / 2;
  assert.deepEqual(cell.fillWindows(9), [slow[2]]);
});
