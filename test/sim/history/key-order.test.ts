import assert from 'node:assert/strict';
import test from 'node:test';
import { observeRun, type ObservableRun } from '../../../sim/history/run-seen.ts';

function runWith(map: object): ObservableRun {
  return { phase: 'succeeded', moduleList: [{ phase: 'succeeded', fence: 1, values: { map } }] };
}

test('views whose maps have another key order differ', () => {
  const [sorted, reversed] = [runWith({ a: 1, b: 2 }), runWith({ b: 2, a: 1 })];
  assert.notDeepEqual(observeRun(sorted), observeRun(reversed));
});
