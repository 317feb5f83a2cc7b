/** The setting `keep-keys`. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  KeptKeys,
  keyDigestOf,
  type KeyClass,
} from '../../../../src/core/cell/state/backlog/kept-keys.ts';
import { viewOfCancelledJob } from '../../../../src/core/cell/job-views/cancelled-job.ts';
import { LEVEL, LEVEL_MIN } from '../../../../src/core/cell/spec/level.ts';
import type { CellId } from '../../../../src/core/lib/ids.ts';
import { uuidV7 } from '../../../../src/core/lib/uuid-v7.ts';
import { BacklogCell, taskRun } from '../support/backlog-cell.ts';
import { copyOf, isWhole, successor } from '../support/halves.ts';

const DAY_MS = 86_400_000;

function keepingCell(): BacklogCell {
  const cell = new BacklogCell();
  cell.deploy(taskRun('mail'), undefined, DAY_MS);
  return cell;
}

/** Runs all jobs, and forgets them as 20,000 later ones would. */
function runAndForget(cell: BacklogCell): void {
  for (const { number } of Array.from(cell.state.backlog.jobs.from())) cell.finish(number);
  cell.apply({ type: 'retire', runs: [...cell.state.finished.keys()] });
  cell.state.requests.clear();
  cell.state.tables.triggerProgress.rows.clear();
}

test('a key starts nothing after its run has expired, until its time is over', () => {
  const cell = keepingCell();
  const first = cell.start({ key: 'ada', unique: 'u' });
  cell.start({ key: 'joined', unique: 'u' });
  runAndForget(cell);
  cell.state = copyOf(cell).state;
  cell.now += DAY_MS - 1;
  for (const key of ['ada', 'joined'])
    assert.deepEqual(cell.start({ key }), { ...first, run: 0, duplicate: true });
  cell.now += 1;
  assert.equal(cell.start({ key: 'ada' }).duplicate, false);
  runAndForget(cell);
  assert.equal(cell.state.backlog.keptKeys.size, 1);
  isWhole(cell);
});

test('a generated key is not kept', () => {
  const cell = keepingCell();
  cell.start({ key: uuidV7(cell.now, new Uint8Array(10)) });
  runAndForget(cell);
  assert.equal(cell.state.backlog.keptKeys.size, 0);
});

test('a stored job holds its own key, whose time counts from its acceptance', () => {
  for (const end of [runAndForget, (cell: BacklogCell) => cell.cancelWaiting()]) {
    const cell = new BacklogCell();
    cell.deploy(taskRun('mail'), undefined, 30 * DAY_MS);
    const { runId } = cell.start({ key: 'ada' });
    assert.equal(cell.state.backlog.keptKeys.size, 0);
    assert.equal(cell.start({ key: 'ada' }).runId, runId);
    cell.now += 2 * DAY_MS;
    end(cell);
    cell.state.tables.triggerProgress.rows.clear();
    cell.now += 28 * DAY_MS - 1;
    assert.equal(cell.start({ key: 'ada' }).runId, runId);
    cell.now += 1;
    assert.equal(cell.start({ key: 'ada' }).duplicate, false);
  }
});

test('a key lasts seven days by default, once the cell has the level for it', () => {
  const cell = new BacklogCell();
  cell.state.level = LEVEL_MIN;
  cell.start({ key: 'earlier' });
  runAndForget(cell);
  assert.equal(cell.state.backlog.keptKeys.size, 0);
  cell.apply({ type: 'level', level: LEVEL });
  const { runId } = cell.start({ key: 'ada' });
  runAndForget(cell);
  cell.state = copyOf(cell).state;
  cell.now += 7 * DAY_MS - 1;
  assert.equal(cell.start({ key: 'ada' }).runId, runId);
  cell.now += 1;
  assert.equal(cell.start({ key: 'ada' }).duplicate, false);
});

test('a stored job that is cancelled with its task keeps its key and its ID, however long it waited', () => {
  const cell = new BacklogCell();
  const keys = ['ada', uuidV7(cell.now, new Uint8Array(10))];
  const ids = keys.map((key) => cell.start({ key, delayMs: 30 * DAY_MS }).runId);
  cell.now += 20 * DAY_MS;
  cell.cancelWaiting();
  cell.state.tables.triggerProgress.rows.clear();
  isWhole(cell);
  const later = cell.restarted();
  assert.deepEqual(
    keys.map((key) => later.start({ key }).runId),
    ids,
  );
  for (const id of ids) {
    const { runId, phase, spec } = viewOfCancelledJob(later.state, id)!;
    assert.deepEqual([runId, phase, spec.name], [id, 'cancelled', 'mail']);
    assert.equal(spec.trigger?.name, 'mail', 'a token with a scope finds its runs by this name');
  }
});

test('a merge keeps the keys of both sides', () => {
  const a = keepingCell();
  const b = a.split(successor);
  const jobs = { a: a.start({ key: 'a' }), b: b.start({ key: 'b' }) };
  for (const cell of [a, b]) runAndForget(cell);
  a.mergeFrom(b);
  isWhole(a);
  for (const [key, { runId }] of Object.entries(jobs)) assert.equal(a.start({ key }).runId, runId);
});

test('at the limit, the key that expires first goes, but an explicit one last', () => {
  const keys = new KeptKeys(3);
  const add = (key: string, until: number, keyClass: KeyClass): void => {
    const job = { cell: 'c' as CellId, number: 1, cancel: undefined };
    keys.add({ digest: keyDigestOf(key), until, addedAt: 1, keyClass, ...job });
  };
  const left = (): string =>
    Array.from('abcdef')
      .filter((key) => keys.get(key, 0))
      .join('');
  add('a', 5, 'explicit');
  add('b', 30, 'default');
  add('c', 20, 'default');
  add('d', 40, 'generated');
  assert.equal(left(), 'abc');
  add('e', 40, 'default');
  assert.equal(left(), 'abe');
  // A cancel extends an explicit key, which stays explicit.
  add('a', 6, 'default');
  add('f', 50, 'default');
  assert.equal(left(), 'aef');
  // The cancel of a stored job comes before its explicit key.
  add('e', 30, 'explicit');
  add('b', 60, 'default');
  assert.equal(left(), 'abe');
});
