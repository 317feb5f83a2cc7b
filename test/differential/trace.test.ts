/** The comparison of traces must notice every kind of difference, and tolerate only concurrency. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Case } from './case.ts';
import { differences, type Trace } from './trace.ts';

const given: Case = {
  files: {},
  workflow: '',
  ref: { kind: 'branch', name: 'main' },
  params: {},
  needs: { b: ['a'] },
};
const reference: Trace = {
  lines: ['a[1] x', 'a[1] y', 'a[2] x', 'b x'],
  result: 'succeeded',
  jobs: { b: 'succeeded' },
};

const cases: readonly [Partial<Trace>, ...string[]][] = [
  [{ lines: ['a[2] x', 'a[1] x', 'a[1] y', 'b x'] }],
  [{ lines: ['a[1] y', 'a[1] x', 'a[2] x', 'b x'] }, 'line 1 of a[1]: expected a[1] x, got a[1] y'],
  [{ lines: ['a[1] x', 'a[1] y', 'b x'] }, 'line 1 of a[2]: expected a[2] x, got nothing'],
  [{ lines: [...reference.lines, 'c x'] }, 'line 1 of c: expected nothing, got c x'],
  [{ lines: ['a[1] x', 'a[1] y', 'b x', 'a[2] x'] }, 'b started before a had finished'],
  [{ result: 'failed' }, 'the result: expected succeeded, got failed'],
  [{ jobs: { b: 'skipped' } }, 'job b: expected succeeded, got skipped'],
];

test('trace comparison checks lines, order and results, but ignores the interleaving of parallel jobs', () => {
  for (const [change, ...expected] of cases)
    assert.deepEqual(differences(given, reference, { ...reference, ...change }), expected);
});
