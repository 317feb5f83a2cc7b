/**
 * Goal: the joined pieces equal the output of JSON.stringify, and long lists take several slices.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { jsonPieces, MappedList } from '../../../src/core/lib/json-pieces.ts';
import { Slice } from '../../../src/core/lib/slice.ts';

function written(value: unknown): { readonly text: string; readonly slices: number } {
  const slice = new Slice(1000);
  let text = '';
  let slices = 1;
  for (const piece of jsonPieces(value, slice)) {
    if (piece !== undefined) text += piece;
    else {
      slices += 1;
      slice.refill(1000);
    }
  }
  return { text, slices };
}

const long = Array.from({ length: 1234 }, (_, i) => ({ name: `m${i}`, no: undefined, list: [i] }));

test('incremental JSON serialisation gives the same text as serialising all at once', () => {
  const values: unknown[] = [
    null,
    'a "b"\n',
    [],
    {},
    { a: undefined, b: [undefined, 1], c: { d: { e: [] } } },
    long,
    { list: long, after: { list: long }, last: true },
  ];
  for (const value of values) assert.equal(written(value).text, JSON.stringify(value));
});

test('incremental JSON serialisation supports lazily generated lists', () => {
  const { text, slices } = written({ modules: new MappedList(long, ({ name }) => ({ name })) });
  assert.equal(text, JSON.stringify({ modules: long.map(({ name }) => ({ name })) }));
  assert.ok(slices > 1);
});

test('a short list of large items takes a slice for each', () => {
  const modules = Array.from({ length: 8 }, () => ({ value: 'x'.repeat(20_000) }));
  assert.deepEqual(written({ modules }), { text: JSON.stringify({ modules }), slices: 9 });
});
