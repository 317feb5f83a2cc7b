/** How `skein exec` reports the commands that have ended. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { reportFailures } from '../../../../src/cli/commands/exec/outcome.ts';
import { EXEC_FAILED } from '../../../../src/cli/exit-codes.ts';

test('an item that was delivered does not fail because the cluster could not repeat it', () => {
  const error = { code: 'INPUT_MISSING', message: 'no node has its input' };
  const result = { phase: 'failed', error, node: '', item: null, tail: '', exitCode: null };
  const items = [1, 2].map((number) => ({ argument: `${number}.wav`, number }));
  const reportWith = (delivered: readonly number[]): readonly [number, string] => {
    let text = '';
    const outcome = {
      io: { stderr: { write: (more: string) => (text += more) } },
      plan: { local: { items } },
      ended: items.map((item) => ({ item, result })),
      batch: { isDone: (number: number) => delivered.includes(number) },
    };
    return [reportFailures(outcome as never, { words: ['flac'] } as never).code, text];
  };
  assert.deepEqual(reportWith([1, 2]), [0, '']);
  const [code, text] = reportWith([1]);
  assert.equal(code, EXEC_FAILED);
  assert.match(
    text,
    /^skein: .*2\.wav.* failed: no node has its input\nskein: 1 of 2 items failed\n$/,
  );
});
