/** An imported job sees the outputs of a matrix job as it does on GitHub. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { importWritten } from './written.ts';

const workflow = (tolerance: string): string => `on: push
jobs:
  check:
    runs-on: ubuntu-latest
    ${tolerance}
    strategy: { matrix: { version: [1, 2] } }
    outputs: { problem: "\${{ steps.test.outputs.problem }}" }
    steps: [{ id: test, run: ./test.sh }]
  report:
    needs: check
    runs-on: ubuntu-latest
    steps:
      - run: echo "\${{ needs.check.outputs.problem }}"
`;

test('a job gets the outputs of combinations that failed under continue-on-error', async (t) => {
  const tolerant = await importWritten(t, workflow('continue-on-error: true'));
  assert.match(tolerant.yaml, /report:[^]*failed-values: include/);
  const strict = await importWritten(t, workflow(''));
  assert.doesNotMatch(strict.yaml, /failed-values/);
});
