import assert from 'node:assert/strict';
import test from 'node:test';
import { decode } from 'cborg';
import { awkwardJson } from '../../sim/awkward/values.ts';
import { encodeWire } from '../../src/protocol/encoding/message-bytes.ts';
import { survivesEncoding } from '../../src/protocol/encoding/round-trip.ts';
import { wireCbor } from '../../src/protocol/encoding/wire-cbor.ts';
import { forSeeds } from '../sim/awkward/parts.ts';

test('a value that skips the encoder is one that cborg decodes unchanged', () => {
  const values: unknown[] = [
    '\uFEFF',
    '\uFEFF\uFEFFid',
    `\uFEFF${'é'.repeat(100)}`,
    Number.MIN_SAFE_INTEGER,
  ];
  forSeeds(300, (random) => void values.push(awkwardJson(random)));
  const skipped = values.filter(survivesEncoding);
  assert.ok(skipped.length > 50);
  for (const value of skipped) assert.deepEqual(decode(encodeWire(value), wireCbor), value);
});

test('a value that the encoder may change does not skip it', () => {
  const sparse = Object.assign([], { length: 1 });
  for (const value of [-0, NaN, 2 ** 53, 1n, '\uD800', undefined, sparse, {}, new Uint8Array(1)])
    assert.equal(survivesEncoding([1, [value]]), false);
});
