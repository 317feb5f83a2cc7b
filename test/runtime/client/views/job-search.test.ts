import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Backlog } from '../../../../src/core/cell/state/backlog/backlog.ts';
import type { Lane, StoredJob } from '../../../../src/core/cell/state/backlog/lane.ts';
import { newestJobs, type JobSearch } from '../../../../src/runtime/client/views/job-search.ts';

const JOBS = 20_000;
const [mail, reminders] = [{ id: 1 } as Lane, { id: 2 } as Lane];

/** The oldest tenth are mails, and one of them was imported late. It counts the jobs that are read. */
function backlogOf() {
  const backlog = new Backlog();
  const read = new Set();
  for (let number = 1; number <= JOBS; number++) {
    const isImported = number === 15_000;
    const lane = number <= JOBS / 10 || isImported ? mail : reminders;
    backlog.jobs.add({
      number,
      at: isImported ? 7.5 : number + 0.5,
      get lane() {
        read.add(number);
        return lane;
      },
    } as StoredJob);
  }
  const numbers = (search: JobSearch) => newestJobs(backlog, search).map(({ number }) => number);
  return { backlog, read, numbers };
}

test('a search finds the newest jobs of its lanes, period and numbers', () => {
  const { numbers } = backlogOf();
  const lanes = new Set([mail, reminders]);
  assert.deepEqual(numbers({ lanes, countMax: 2 }), [JOBS, JOBS - 1]);
  assert.deepEqual(numbers({ lanes, numberMax: 513, countMax: 3 }), [513, 512, 511]);
  assert.deepEqual(numbers({ lanes, period: [6, 7], countMax: 9 }), [15_000, 7, 6]);
  assert.deepEqual(numbers({ lanes, period: [512, 513], countMax: 9 }), [513, 512]);
  assert.deepEqual(numbers({ lanes: new Set([mail]), countMax: 2 }), [15_000, 2000]);
});

test('a repeated search does not read the newer jobs of other lanes and times', () => {
  for (const search of [
    { lanes: new Set([mail]), countMax: 50 },
    { lanes: new Set([mail, reminders]), period: [0, 3000] as const, countMax: 50 },
  ]) {
    const { read, numbers } = backlogOf();
    const first = numbers(search);
    read.clear();
    assert.deepEqual(numbers(search), first);
    assert.ok(read.size < JOBS / 10, `${read.size} jobs were read`);
  }
});

test('a search sees the jobs that were added and removed since the last one', () => {
  const { backlog, numbers } = backlogOf();
  const search = { lanes: new Set([mail]), countMax: 2 };
  numbers(search);
  backlog.jobs.add({ number: JOBS + 1, at: JOBS + 1, lane: mail } as StoredJob);
  backlog.jobs.delete(backlog.get(15_000)!);
  assert.deepEqual(numbers(search), [JOBS + 1, 2000]);
});
