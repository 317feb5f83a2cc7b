/** The setting `keep-keys`. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { KeptKeys, keyDigestOf } from '../../../../src/core/cell/state/backlog/kept-keys.ts';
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
  assert.equal(cell.state.backlog.keptKeys.all.size, 1);
  isWhole(cell);
});

test('neither generated keys nor those of other tasks are kept', () => {
  const cell = keepingCell();
  cell.deploy(taskRun('other'));
  cell.start({ key: uuidV7(cell.now, new Uint8Array(10)) });
  cell.start({ task: 'other', key: 'ada' });
  assert.equal(cell.state.backlog.keptKeys.all.size, 0);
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

test('at the limit, the key that expires first goes', () => {
  const keys = new KeptKeys(2);
  for (const [key, until] of Object.entries({ a: 30, b: 10, c: 20 }))
    keys.add({ digest: keyDigestOf(key), until, addedAt: 1, cell: 'c' as CellId, number: 1 });
  assert.deepEqual(
    ['a', 'b', 'c'].map((key) => keys.get(key, 0)?.until),
    [30, undefined, 20],
  );
});
