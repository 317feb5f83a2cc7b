/** Which stored jobs the leader promotes. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nextPromotionAt, PROMOTION_LEAD_MS } from '../../../../src/core/cell/backlog/window.ts';
import { BacklogCell, taskRun } from '../support/backlog-cell.ts';
import { failed } from '../support/cells.ts';
import { successor } from '../support/halves.ts';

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
  assert.equal(nextPromotionAt(cell.state, cell.now), cell.now + 30_000 - PROMOTION_LEAD_MS);
  cell.now = nextPromotionAt(cell.state, cell.now) - 1;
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
