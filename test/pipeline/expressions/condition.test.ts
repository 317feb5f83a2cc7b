/**
 * Goal: `if` is evaluated at submission where possible, and otherwise after the dependencies have
 * finished.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { CANCELLED, FAILURE, SKIPPED, SUCCESS } from '../../../src/core/cell/state/conditions.ts';
import { ALL_STATUSES_MASK } from '../../../src/core/cell/spec/limits.ts';
import { succeededNeed } from '../../../src/core/cell/state/dependency-results.ts';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
import {
  compileCondition,
  evaluateCondition,
} from '../../../src/pipeline/expressions/condition.ts';

test('a condition that uses only parameters is precomputed for every dependency outcome', () => {
  const params = { go: true, count: 0 };
  for (const [text, under] of [
    ['always()', ALL_STATUSES_MASK],
    ['success()', SUCCESS],
    ['!cancelled()', SUCCESS | FAILURE | SKIPPED],
    ['failure() || cancelled()', FAILURE | CANCELLED],
    ['Failure() && params.go', FAILURE],
    // success() is implied if the condition calls no status function.
    ['params.go', SUCCESS],
    ['params.count', 0],
    ['false', 0],
    ["'text'", SUCCESS],
  ] as const)
    assert.deepEqual(compileCondition(text, params), { text, under, open: false });
});

test('a condition that reads `needs` is evaluated at run time against the results of dependencies', () => {
  const context = {
    params: {},
    needs: {
      a: { outputs: { version: '7' }, ...succeededNeed },
      b: { outputs: {}, result: 'failure', outcome: 'failure', failures: ['exit code 1'] },
    },
    run: { id: 'r', name: 'x' },
  } as const;
  const under = (text: string): number =>
    runToCompletion((slice) => evaluateCondition(text, context, () => [], slice)).under;
  assert.deepEqual(compileCondition('needs.a.outputs.version > 6', {}).under, SUCCESS);
  assert.equal(under('needs.a.outputs.version > 6'), SUCCESS);
  assert.equal(under('needs.a.outputs.version > 7'), 0);
  assert.equal(under("always() && contains(needs.*.result, 'failure')"), ALL_STATUSES_MASK);
  assert.equal(under("failure() && needs.b.failures[0] == 'exit code 1'"), FAILURE);
  assert.throws(() => under('fromJSON(needs.b.outcome)'), /not JSON/);
});

test('a condition that references `item` is evaluated once per item', () => {
  const items = [1, 2, 3].map((value) => ({ type: 'value', value }) as const);
  const context = { params: {}, needs: {}, run: { id: '', name: '' } };
  const answer = runToCompletion((slice) =>
    evaluateCondition('item != 2 && item.index < 2', context, () => items, slice),
  );
  assert.deepEqual([answer.under, ...answer.items], [SUCCESS, SUCCESS, 0, 0]);
});

test("a condition's evaluation limit applies across all items", () => {
  const items = Array.from({ length: 10_000 }, () => ({ type: 'value', value: 1 }) as const);
  const context = { params: { v: 'x'.repeat(1_000_000) }, needs: {}, run: { id: '', name: '' } };
  assert.throws(
    () =>
      runToCompletion((slice) =>
        evaluateCondition('item && params.v', context, () => items, slice),
      ),
    /for 10000 items exceeds the limit of 200,000,000 steps/,
  );
});
