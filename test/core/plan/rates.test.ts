/** Rate limits in the reducer and the planner. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { ordinaryModule } from '../../../src/core/cell/spec/policy.ts';
import type { Limit, RunSpec } from '../../../src/core/cell/spec/types.ts';
import { unknownAt } from '../../../src/core/cell/spec/versioned-fields.ts';
import { Rates } from '../../../src/core/cell/state/scheduling/rates.ts';
import { RATE_STARTS_MAX } from '../../../src/records/limits.ts';
import { BacklogCell, taskRun } from '../cell/support/backlog-cell.ts';
import { succeeded } from '../cell/support/cells.ts';
import { isWhole, successor } from '../cell/support/halves.ts';
import { PlannedCell } from './planned-cell.ts';

const MINUTE_MS = 60_000;
const crm: Limit = { key: 'crm', max: 2, perMs: MINUTE_MS };

function limited(...limits: Limit[]): RunSpec {
  return taskRun('mail', { policy: { ...ordinaryModule, limits } });
}

function submit(cell: PlannedCell, spec: RunSpec): void {
  cell.apply({ type: 'submit', requestKey: `key-${cell.index}`, spec });
}

/** Runs a new job if the rate admits it. */
function admits(cell: BacklogCell): boolean {
  const { run } = cell.start({ storeFrom: 100 });
  const fence = cell.claim(run, 0, cell.session);
  if (fence !== 0) cell.result(run, 0, fence, succeeded());
  return fence !== 0;
}

test('a start counts for its period, also after its run has ended and in a snapshot', () => {
  let cell = new BacklogCell(limited(crm));
  assert.equal(admits(cell), true);
  cell.now += MINUTE_MS / 2;
  assert.deepEqual([admits(cell), admits(cell)], [true, false]);
  isWhole(cell);
  cell = cell.restarted();
  cell.now += MINUTE_MS / 2;
  assert.deepEqual([admits(cell), admits(cell)], [true, false]);
});

test('a merge counts the starts of both sides, and the shared ones once', () => {
  const cell = new BacklogCell(limited({ ...crm, max: 4 }));
  admits(cell);
  const other = cell.split(successor);
  other.apply({ type: 'rival', cell: cell.state.cellId as typeof successor, to: 'gone' });
  other.session = other.open('b');
  assert.deepEqual([admits(cell), admits(other)], [true, true]);
  cell.mergeFrom(other);
  cell.mergeFrom(other);
  assert.deepEqual([admits(cell), admits(cell)], [true, false]);
});

test('an execution that began late counts from then', () => {
  const cell = new BacklogCell(limited({ ...crm, max: 1 }));
  const { run } = cell.start({ storeFrom: 100 });
  const fence = cell.claim(run, 0, cell.session);
  cell.now += 15_000;
  cell.result(run, 0, fence, { ...succeeded(), durationMs: 5000 });
  cell.now += MINUTE_MS - 6000;
  assert.equal(admits(cell), false);
  cell.now += 1000;
  assert.equal(admits(cell), true);
});

test('a shorter period applies at once', () => {
  const cell = new BacklogCell(limited({ ...crm, max: 1, perMs: 1440 * MINUTE_MS }));
  admits(cell);
  cell.deploy(limited({ ...crm, max: 1 }));
  cell.now += MINUTE_MS;
  assert.deepEqual([admits(cell), admits(cell)], [true, false]);
});

test('the previous release refuses a rate limit', () => {
  assert.equal(unknownAt(10, limited(crm)), '`limit.per`');
});

test('once too many starts are remembered, a new key waits for the oldest to expire', () => {
  const rates = new Rates();
  const starts = Array.from({ length: RATE_STARTS_MAX }, (_, fence) => ({ at: 1, fence }));
  rates.merge([{ key: 'other', keepMs: 9, keepCount: starts.length, starts }]);
  assert.equal(rates.freeAt(crm), 10);
});

test('the planner wakes when a rate admits a job, and runs other work meanwhile', () => {
  const cell = new PlannedCell();
  cell.open('a', { capabilities: { slots: 1 } });
  for (let count = 0; count < 3; count++) submit(cell, limited(crm));
  const startedAt = cell.now;
  const runNext = (): number => {
    const items = cell.claimAll();
    for (const { run } of items)
      cell.result(run, 0, cell.state.runs.get(run)!.modules[0]!.fence, succeeded());
    return items.length;
  };
  assert.deepEqual([runNext(), runNext(), runNext()], [1, 1, 0]);
  submit(cell, taskRun('other'));
  assert.deepEqual([runNext(), runNext()], [1, 0]);
  const wakeAt = cell.planner.nextWakeAt(cell.now);
  assert.equal(Math.round((wakeAt - startedAt) / 1000), 60);
  cell.now = wakeAt;
  assert.equal(runNext(), 1);
});

test('one plan keeps to a rate that many customers share', () => {
  const cell = new PlannedCell();
  cell.open('a', { capabilities: { slots: 100 } });
  for (let customer = 0; customer < 40; customer++)
    submit(cell, limited({ key: `customer ${customer}`, max: 1 }, crm));
  for (let round = 0; round < 20; round++) {
    assert.deepEqual([cell.claimAll().length, cell.claimAll().length], [2, 0]);
    cell.now = cell.planner.nextWakeAt(cell.now);
  }
});
