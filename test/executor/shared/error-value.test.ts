/** Goal: any thrown value becomes a valid, small output value, from which it can be rebuilt. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { decodeError, encodeError } from '../../../src/executor/shared/error-value.ts';
import { checkValues } from '../../../src/executor/shared/values.ts';

test('an error keeps its class, stack, cause, members and fields', () => {
  const fields = { status: 404, body: { name: 'a', message: 'b', ids: [1, null] } };
  const cause = Object.assign(new RangeError('inner'), fields);
  const error = new AggregateError([new TypeError('one'), 'two'], 'outer', { cause });
  for (const thrown of [error, 'text', null, undefined, fields])
    assert.deepEqual(decodeError(JSON.parse(JSON.stringify(encodeError(thrown)))), thrown);
  assert.equal((decodeError(encodeError(error)) as Error).stack, error.stack);
});

test('a huge, circular or unreadable error keeps its name and cause in a small value', () => {
  const wide = Array.from({ length: 10_000 }, () => ({ text: '\0'.repeat(1000) }));
  const error = new Error('x'.repeat(1e6), { cause: new Error('reason') });
  Object.defineProperty(error, 'broken', { enumerable: true, get: () => assert.fail() });
  Object.assign(error, { name: 'Huge', self: error, wide, status: 500 });
  const encoded = encodeError(error);
  assert.ok(checkValues({ encoded }).ok);
  assert.ok(JSON.stringify(encoded).length < 64 * 1024);
  const { name, cause, status } = decodeError(encoded) as Error & { status: number };
  assert.deepEqual([name, (cause as Error).message, status], ['Huge', 'reason', 500]);
});
