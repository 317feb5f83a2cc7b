import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import fc from 'fast-check';
import { decode } from '../../src/tasks/values/decode.ts';
import { encode } from '../../src/tasks/values/encode.ts';

const copy = (value: unknown): unknown => decode(encode(value, 'input'), 'it');

test('copies values as structuredClone does', () => {
  const values = fc.anything({
    withBigInt: true,
    withDate: true,
    withMap: true,
    withSet: true,
    withTypedArray: true,
    stringUnit: 'binary',
    maxDepth: 2,
  });
  fc.assert(
    fc.property(values, (value) => assert.deepEqual(copy(value), structuredClone(value))),
    { numRuns: 200 },
  );
});

test('reads JSON inside other values as JSON.parse does', () => {
  fc.assert(
    fc.property(fc.json(), (json) =>
      assert.deepEqual(decode(`[1n,${json}]`, 'it'), [1n, JSON.parse(json)]),
    ),
  );
});

test('keeps the text that runs have stored', () => {
  const table: [unknown, string][] = [
    [{ z: undefined, a: [-0, NaN, 12n] }, '{"z": undefined, "a": [-0, NaN, 12n]}'],
    [new Map([[new Date(0), new Set(['a'])]]), 'Map {1970-01-01T00:00:00.000Z => Set {"a"}}'],
    [Buffer.from('ohi').subarray(1), 'Buffer "aGk="'],
    [new ArrayBuffer(1), 'ArrayBuffer "AA=="'],
    [[new URL('a:b'), /a\/b/g], String.raw`[URL "a:b", RegExp "/a\\/b/g"]`],
    [Object.groupBy([1], String), 'Dictionary {"1": [1]}'],
    [{ ['__proto__']: 1n, constructor: 'Set {}' }, '{"__proto__": 1n, "constructor": "Set {}"}'],
  ];
  for (const [value, text] of table) {
    assert.equal(encode(value, 'input'), text);
    assert.deepEqual(decode(text, 'it'), value);
  }
});

test('copies errors, and values of another realm', () => {
  const error = Object.assign(new TypeError('no', { cause: 1n }), { status: 404 });
  assert.deepEqual(copy(error), error);
  assert.deepEqual(copy(runInNewContext('({ a: [new Set()] })')), { a: [new Set()] });
});

test('refuses what would change, with its path', () => {
  const loop: unknown[] = [];
  loop.push(loop);
  const table: [unknown, string][] = [
    [{ 'a b': [Symbol('s')] }, 'input["a b"][0] is a symbol'],
    [new Map([[1, new (class Bag extends Set {})()]]), 'input.values()[0] is an instance of Bag'],
    [Object.create({ a: 1 }), 'input is an instance of an unnamed class'],
    [loop, 'input[0] is a circular reference'],
    [/a/.exec('a'), 'input is an array with holes or extra properties'],
    [Object.assign(new Date(), { zone: 1 }), 'input is a Date with the extra property "zone"'],
    [{ [Symbol('s')]: 1 }, 'input is an object with the key Symbol(s)'],
  ];
  for (const [value, start] of table)
    assert.throws(
      () => copy(value),
      ({ message }: Error) => message.startsWith(start),
      start,
    );
});

test('refuses malformed text, with its position', () => {
  for (const text of [
    '',
    'hello',
    '{a: 1}',
    '[1',
    '"a',
    '1n 2',
    '2030-02-30T00:00:00Z',
    'Buffer "?"',
    '['.repeat(1e5),
  ])
    assert.throws(() => decode(text, 'it'), /it cannot be read: expected .* at character \d+$/);
});
