/** Tests that messages which share a buffer do not affect each other. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { encode } from 'cborg';
import fc from 'fast-check';
import { encodeMessage, encodeWire } from '../../../src/protocol/encoding/message-bytes.ts';

test("an encoded message matches the CBOR library's output, and later encoding does not overwrite it", () => {
  const item = fc.oneof(
    fc.integer(),
    fc.double(),
    fc.string(),
    fc.boolean(),
    fc.constant(null),
    fc.uint8Array({ maxLength: 80 }),
  );
  const large = fc
    .integer({ min: 1000, max: 100_000 })
    .map((length) => [new Uint8Array(length).fill(9)]);
  const message = fc.oneof(
    { weight: 9, arbitrary: fc.array(item, { maxLength: 12 }) },
    { weight: 1, arbitrary: large },
  );
  fc.assert(
    fc.property(fc.array(message, { minLength: 1, maxLength: 80 }), (messages) => {
      const written = messages.map((one) => encodeMessage(one));
      for (const [at, one] of messages.entries())
        assert.deepEqual(Uint8Array.from(written[at]!), Uint8Array.from(encode(one)));
    }),
    { numRuns: 300 },
  );
});

test('a long-lived value is encoded into a dedicated buffer, whatever its size', () => {
  const values = [10, 100_000, 2_000_000, 10].map((length, at) => [at, 'x'.repeat(length)]);
  for (const [at, bytes] of values.map((value) => encodeWire(value)).entries()) {
    assert.ok(Buffer.from(encode(values[at])).equals(bytes));
    assert.equal(bytes.buffer.byteLength, bytes.length);
  }
});

test('rejects an unencodable value without corrupting the next message', () => {
  assert.throws(() => encodeMessage([1, () => 1]), /unsupported type/);
  assert.deepEqual(Uint8Array.from(encodeMessage([1, 'two'])), Uint8Array.from(encode([1, 'two'])));
});
