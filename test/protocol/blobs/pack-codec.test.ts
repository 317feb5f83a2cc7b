/** Tests that packs of small files round-trip, and how corrupt packs are decoded. */
import assert from 'node:assert/strict';
import test from 'node:test';
import fc from 'fast-check';
import { isSkeinError } from '../../../src/errors.ts';
import { decodePack, encodePack, type PackedFile } from '../../../src/protocol/blobs/pack-codec.ts';

const files = fc.array(
  fc.oneof(
    { weight: 3, arbitrary: fc.uint8Array({ maxLength: 40 }) },
    fc.constantFrom('absent' as const, 'large' as const),
  ),
  { maxLength: 20 },
);
const plain = (pack: readonly PackedFile[]): (number[] | string)[] =>
  pack.map((file) => (typeof file === 'string' ? file : [...file]));

test('a batch of files round-trips in order, including markers for missing files', () => {
  fc.assert(
    fc.property(files, (given) =>
      assert.deepEqual(plain(decodePack(encodePack(given))), plain(given)),
    ),
  );
});

test('a truncated or corrupted batch of files is either rejected or decoded within its bounds', () => {
  fc.assert(
    fc.property(files, fc.nat(), fc.nat(255), fc.boolean(), (given, at, byte, cut) => {
      const pack = encodePack(given);
      const place = pack.byteLength === 0 ? 0 : at % pack.byteLength;
      if (!cut && pack.byteLength > 0) pack[place] = byte;
      try {
        const read = decodePack(cut ? pack.subarray(0, place) : pack);
        assert.ok(
          read.reduce(
            (sum, file) => sum + 4 + (typeof file === 'string' ? 0 : file.byteLength),
            0,
          ) <= pack.byteLength,
        );
      } catch (error) {
        assert.ok(isSkeinError(error, 'FRAME_INVALID'), String(error));
      }
    }),
  );
});
