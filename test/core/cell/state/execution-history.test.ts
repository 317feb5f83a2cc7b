/** Goal: a module's history lists each execution and uses bounded memory. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { PAST_EXECUTIONS_MAX } from '../../../../src/core/cell/spec/limits.ts';
import {
  countingTimes,
  executionsOf,
} from '../../../../src/core/cell/state/history/execution-history.ts';
import { fromSections, toSections } from '../../../../src/core/cell/snapshot/snapshot.ts';
import type { ModuleRecord } from '../../../../src/core/cell/state/state.ts';
import type { Outcome } from '../../../../src/core/cell/spec/types.ts';
import { failed, hooks, module, start, succeeded, TestCell } from '../support/cells.ts';

/** `a succeeded 0 100 150 900`: node, end, and when it was ready, claimed, running and over, ms after the start. */
function told(record: ModuleRecord): string[] {
  return executionsOf(record).map((execution) => {
    const { nodeId, end, code, readyAt, claimedAt, endedAt, beginning } = execution;
    const after = (at: number): string => (at === 0 ? '-' : String(at - start));
    const began = after(claimedAt + (beginning?.beganMs ?? 0));
    const times = [after(readyAt), after(claimedAt), began, after(endedAt)].join(' ');
    return `${nodeId} ${end}${code === '' ? '' : ` ${code}`} ${times}`;
  });
}

const slow = (outcome: Outcome): Outcome => ({
  ...outcome,
  beginning: { filesMs: 40, beganMs: 50 },
});

test('the execution history records the times of failed, lost and successful executions', () => {
  const cell = new TestCell();
  const [a, b] = [cell.open('a'), cell.open('b')];
  const run = cell.submit([
    module('first'),
    module('second', [0], { retry: { attempts: 3, backoffMs: 1000, factor: 1 } }),
  ]);
  const at = (ms: number): void => void (cell.now = start + ms);
  at(10);
  const first = cell.claim(run, 0, a);
  at(100);
  cell.result(run, 0, first, succeeded());
  at(120);
  const failing = cell.claim(run, 1, a);
  at(500);
  cell.result(run, 1, failing, slow(failed()));
  at(1600);
  cell.claim(run, 1, a);
  at(2000);
  cell.apply({ type: 'sessionExpire', session: a, reason: 'silent' });
  at(2100);
  const last = cell.claim(run, 1, b);
  const record = cell.module(run, 1);
  const past = ['a failed MODULE_EXIT 100 120 170 500', 'a lost 1500 1600 1600 2000'];
  assert.deepEqual(told(record), [...past, 'b running 2000 2100 2100 -']);
  at(3000);
  cell.result(run, 1, last, slow(succeeded()));
  assert.deepEqual(told(record), [...past, 'b succeeded 2000 2100 2150 3000']);
  assert.deepEqual(told(cell.module(run, 0)), ['a succeeded 0 10 10 100']);
  const { header, runs } = toSections(cell.state);
  const restored = fromSections(
    header,
    runs.map((section) => section.encode()),
    hooks,
  );
  assert.deepEqual(told(restored.runs.get(run)!.modules[1]!), told(record));
});

test('an execution is not recorded as lost if its node reconnects', () => {
  const cell = new TestCell();
  const a = cell.open('a');
  const run = cell.submit([module('only')]);
  const fence = cell.claim(run, 0, a);
  cell.now += 500;
  cell.apply({ type: 'release', claims: [{ run, module: 0, fence }], reason: 'lost' });
  assert.deepEqual(told(cell.module(run, 0)), ['a lost 0 0 0 500']);
  cell.open('a', { running: [{ run, module: 0, fence }] });
  assert.deepEqual(told(cell.module(run, 0)), ['a running 0 0 0 -']);
});

test("a late result keeps its execution times even if the node's session has expired", () => {
  const cell = new TestCell();
  const a = cell.open('a');
  const run = cell.submit([module('only')]);
  const fence = cell.claim(run, 0, a);
  cell.now += 500;
  cell.apply({ type: 'release', claims: [{ run, module: 0, fence }], reason: 'lost' });
  cell.now += 500;
  cell.result(run, 0, fence, succeeded());
  assert.deepEqual(told(cell.module(run, 0)), ['a succeeded 0 0 0 1000']);
});

test('the execution history records both concurrent executions, whichever finishes first', () => {
  for (const winner of [0, 1]) {
    const cell = new TestCell();
    const [a, b] = [cell.open('a'), cell.open('b')];
    const run = cell.submit([module('twice', [], { policy: { hedgeFactor: 2 } })]);
    const first = cell.claim(run, 0, a);
    cell.now += 100;
    const reply = cell.apply({ type: 'hedgeBatch', claims: [{ run, module: 0, session: b }] });
    assert.ok(reply.type === 'claims');
    const fences = [first, reply.fences[0]!];
    assert.deepEqual(told(cell.module(run, 0)), ['a running 0 0 0 -', 'b running 100 100 100 -']);
    cell.now += 100;
    cell.result(run, 0, fences[winner]!, succeeded());
    const ends = ['stopped', 'stopped'].with(winner, 'succeeded');
    assert.deepEqual(told(cell.module(run, 0)), [
      `a ${ends[0]} 0 0 0 200`,
      `b ${ends[1]} 100 100 100 200`,
    ]);
  }
});

test('a late result keeps its own execution times after the module is reassigned', () => {
  const cell = new TestCell();
  const [a, b] = [cell.open('a'), cell.open('b')];
  const run = cell.submit([module('only')]);
  const fence = cell.claim(run, 0, a);
  cell.now += 100;
  cell.apply({ type: 'release', claims: [{ run, module: 0, fence }], reason: 'lost' });
  cell.now += 100;
  cell.claim(run, 0, b);
  cell.now += 100;
  assert.equal(cell.result(run, 0, fence, succeeded()), 'accepted');
  const record = cell.module(run, 0);
  assert.deepEqual(told(record), ['a succeeded 0 0 0 300', 'b stopped 100 200 200 300']);
  assert.equal(countingTimes(record).claimedAt, start);
});

test('cancelling records running executions as stopped, and records nothing for unstarted modules', () => {
  const cell = new TestCell();
  const run = cell.submit([module('runs'), module('waits', [0])]);
  cell.claim(run, 0, cell.open('a'));
  cell.now += 70;
  cell.apply({ type: 'cancel', run, reason: '' });
  assert.deepEqual(told(cell.module(run, 0)), ['a stopped 0 0 0 70']);
  assert.deepEqual(told(cell.module(run, 1)), []);
});

test('the history of a repeatedly failing module keeps only the newest executions', () => {
  const cell = new TestCell();
  const a = cell.open('a');
  const attempts = 3 * PAST_EXECUTIONS_MAX;
  const run = cell.submit([module('bad', [], { retry: { attempts, backoffMs: 0 } })]);
  for (let attempt = 0; attempt < attempts; attempt++) {
    cell.result(run, 0, cell.claim(run, 0, a), failed());
    cell.now += 10;
  }
  const { past, phase } = cell.module(run, 0);
  assert.deepEqual([phase, past.length], ['failed', PAST_EXECUTIONS_MAX]);
  assert.equal(executionsOf(cell.module(run, 0)).at(-1)!.attempt, attempts);
});
