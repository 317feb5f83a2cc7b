/** The vectorized cipher continues the key stream of the `xsalsa20` package, which older nodes use. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import test from 'node:test';
import fc from 'fast-check';
import xsalsa20 from 'xsalsa20';
import { vectorized } from '../../../src/io/libp2p/cipher/vector-xsalsa20.ts';

const bytesOf = (length: number) => fc.uint8Array({ minLength: length, maxLength: length });

/** Returns a cipher of the package that is `offset` bytes into the given block. */
function cipherAt(nonce: Uint8Array, key: Uint8Array, block: bigint, offset: number) {
  const cipher = xsalsa20(nonce, key);
  const { _xor } = cipher as unknown as { _xor: { _memory: Uint8Array; _pointer: number } };
  Buffer.from(_xor._memory.buffer).writeBigUInt64LE(block, _xor._pointer);
  cipher.update(new Uint8Array(offset));
  return cipher;
}

test('interleaved connections get the same bytes as from the package, from any position', () => {
  const connection = fc.record({
    nonce: bytesOf(24),
    key: bytesOf(32),
    // The block counter has two words, and the second value soon carries into the upper one.
    block: fc.constantFrom(0n, 2n ** 32n - 7n, 2n ** 40n + 1n),
    offset: fc.nat(600),
  });
  const length = fc.oneof(fc.nat(600), fc.integer({ min: 64_900, max: 65_536 }));
  const writes = fc.array(fc.tuple(fc.nat(1), length, fc.boolean()), { minLength: 4 });
  fc.assert(
    fc.property(fc.tuple(connection, connection), writes, (connections, steps) => {
      const pairs = connections.map(({ nonce, key, block, offset }) => {
        const replaced = cipherAt(nonce, key, block, offset);
        const actual = vectorized(replaced);
        assert.notEqual(actual, replaced, "the package's private fields are as expected");
        return { actual, expected: cipherAt(nonce, key, block, offset) };
      });
      for (const [at, size, isInPlace] of steps) {
        const { actual, expected } = pairs[at]!;
        const bytes = randomBytes(size);
        const wanted = expected.update(bytes);
        assert.equal(
          Buffer.compare(actual.update(bytes, isInPlace ? bytes : undefined), wanted),
          0,
        );
      }
      for (const { actual, expected } of pairs)
        for (const cipher of [actual, expected]) cipher.final();
    }),
    { numRuns: 50 },
  );
});

test('a cipher with other private fields is used as it is', () => {
  const cipher = { update: (bytes: Uint8Array) => bytes, final: () => assert.fail('it was freed') };
  assert.equal(vectorized(cipher), cipher);
});
