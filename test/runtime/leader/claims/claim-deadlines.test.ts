/** Goal: a claim that outlived its module's timeout is found once, also by a leader that was elected in the meantime. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { ClaimDeadlines } from '../../../../src/runtime/leader/claims/claim-deadlines.ts';
import { module, TestCell } from '../../../core/cell/support/cells.ts';

const MARGIN_MS = 15_000;

test('a claim that exceeds its timeout is reported once, and claims without a timeout are ignored', () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const run = cell.submit([
    module('a', [], { timeoutMs: 1_000 }),
    module('b', [], { timeoutMs: 0 }),
  ]);
  const fence = cell.claim(run, 0, session);
  cell.claim(run, 1, session);
  const deadlines = new ClaimDeadlines();
  deadlines.rebuild(cell.state, 50);
  assert.deepEqual(deadlines.due(cell.state, 50 + 999 + MARGIN_MS), []);
  assert.deepEqual(deadlines.due(cell.state, 50 + 1_000 + MARGIN_MS), [{ run, module: 0, fence }]);
  assert.deepEqual(deadlines.due(cell.state, Number.MAX_SAFE_INTEGER), []);
});

test("a claim's deadline includes its module's grace period", () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const run = cell.submit([module('a', [], { timeoutMs: 1_000, graceMs: 120_000 })]);
  cell.claim(run, 0, session);
  const deadlines = new ClaimDeadlines();
  deadlines.rebuild(cell.state, 0);
  assert.deepEqual(deadlines.due(cell.state, 121_000 + MARGIN_MS - 5_000 - 1), []);
  assert.equal(deadlines.due(cell.state, 121_000 + MARGIN_MS - 5_000).length, 1);
});

test('a cancelled claim is never reported as overdue', () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const run = cell.submit([module('a', [], { timeoutMs: 1_000 })]);
  const fence = cell.claim(run, 0, session);
  const deadlines = new ClaimDeadlines();
  deadlines.claimed(cell.state, { run, module: 0, fence }, cell.now);
  cell.apply({ type: 'cancel', run, reason: '' });
  assert.deepEqual(deadlines.due(cell.state, Number.MAX_SAFE_INTEGER), []);
});

test('a new leader resets the timeout of every claim', () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const run = cell.submit([module('a', [], { timeoutMs: 60_000 })]);
  const fence = cell.claim(run, 0, session);
  cell.now += 8 * 86_400_000;
  cell.open('b');
  const deadlines = new ClaimDeadlines();
  deadlines.rebuild(cell.state, 100);
  assert.deepEqual(deadlines.due(cell.state, 100 + 60_000 + MARGIN_MS - 1), []);
  assert.deepEqual(deadlines.due(cell.state, 100 + 60_000 + MARGIN_MS), [
    { run, module: 0, fence },
  ]);
});

test('the deadlines of finished claims are removed from memory long before they expire', () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const modules = [module('a', [], { timeoutMs: 1_000 })];
  const [ended, run] = [cell.submit(modules), cell.submit(modules)];
  const [endedFence, fence] = [cell.claim(ended, 0, session), cell.claim(run, 0, session)];
  cell.apply({ type: 'cancel', run: ended, reason: '' });
  const deadlines = new ClaimDeadlines();
  deadlines.claimed(cell.state, { run, module: 0, fence }, 0);
  for (let i = 0; i < 10_000; i++)
    deadlines.claimed(cell.state, { run: ended, module: 0, fence: endedFence }, 0);
  assert.ok(deadlines.size < 2000, `${deadlines.size} deadlines`);
  assert.deepEqual(deadlines.due(cell.state, Number.MAX_SAFE_INTEGER), [{ run, module: 0, fence }]);
});
