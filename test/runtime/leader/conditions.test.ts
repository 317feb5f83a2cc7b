/** Goal: the leader evaluates any amount of conditions a slice at a time, and one run's conditions do not hold up another's. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Decision } from '../../../src/core/cell/spec/types.ts';
import type { RunNumber } from '../../../src/core/lib/ids.ts';
import {
  compileCondition,
  evaluateCondition,
} from '../../../src/pipeline/expressions/condition.ts';
import { Conditions } from '../../../src/runtime/leader/conditions.ts';
import { module, TestCell, type ModuleSketch } from '../../core/cell/support/cells.ts';
import { FakeContext } from '../fake-context.ts';

/** Timers fire only when the test calls `turn`. */
function leading() {
  const { context } = new FakeContext();
  const timers = new Set<() => void>();
  context.after = (_delayMs, callback) => {
    timers.add(callback);
    return { cancel: () => void timers.delete(callback) };
  };
  const cell = new TestCell();
  const decisions: Decision[] = [];
  const conditions = new Conditions({
    context,
    evaluate: evaluateCondition,
    state: () => cell.state,
    propose: (items) => decisions.push(...items),
  });
  const submit = (count: number, text: string, more: ModuleSketch = {}): RunNumber => {
    const condition = compileCondition(text, {});
    const run = cell.submit(
      Array.from({ length: count }, (_, at) => module(`m${at}`, [], { condition, ...more })),
    );
    conditions.onEvents(cell.events);
    return run;
  };
  const turn = (): boolean => {
    const [next] = timers;
    if (next === undefined) return false;
    timers.delete(next);
    next();
    return true;
  };
  const finish = (): number => {
    let turns = 0;
    while (turn()) turns++;
    return turns;
  };
  return { cell, conditions, decisions, submit, turn, finish };
}

const values = Array.from({ length: 10_000 }, (_, at) => at);
const overItems: ModuleSketch = {
  foreach: { source: { type: 'list', values }, failFast: true, parallelMax: 0 },
};

test('evaluation of a per-item condition is spread over many event loop iterations', () => {
  const { decisions, submit, finish } = leading();
  submit(1, '!cancelled() && item < 2', overItems);
  assert.equal(decisions.length, 0);
  assert.ok(finish() > 20);
  assert.deepEqual([...decisions[0]!.items.subarray(0, 3)], [7, 7, 0]);
});

test("a small run's condition does not wait behind thousands of conditions from another run", () => {
  const { decisions, submit, turn, finish } = leading();
  submit(3000, "run.name != ''");
  const small = submit(1, "run.name != ''");
  turn();
  turn();
  assert.ok(decisions.some(({ run }) => run === small));
  assert.ok(decisions.length < 1000);
  finish();
  assert.equal(decisions.length, 3001);
});

test('a condition that exceeds an evaluation limit fails its module without blocking the event loop', () => {
  const { decisions, submit } = leading();
  submit(5, `${'toJSON('.repeat(26)}run.name${')'.repeat(26)}`);
  assert.equal(decisions.length, 1);
  assert.match(decisions[0]!.problem, /size limit/);
});

test('condition evaluation stops when the run is cancelled or the node loses leadership', () => {
  const { cell, conditions, decisions, submit, finish } = leading();
  cell.apply({ type: 'cancel', run: submit(1, 'item < 2', overItems), reason: '' });
  finish();
  submit(1, 'item < 2', overItems);
  conditions.stop();
  finish();
  assert.deepEqual(decisions, []);
});
