import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { isSkeinError } from '../../../../src/errors.ts';
import {
  encodeFrame,
  FrameParser,
  splitPayload,
} from '../../../../src/io/libp2p/channels/frame.ts';
import {
  FRAME_BYTES_MAX,
  FRAME_MESSAGES_MAX,
  LENGTH_BYTES,
} from '../../../../src/io/libp2p/limits.ts';
import { MESSAGE_BYTES_MAX } from '../../../../src/protocol/limits.ts';

const message = fc.uint8Array({ maxLength: 300 });
const frames = fc.array(fc.array(message, { minLength: 1, maxLength: 8 }), { maxLength: 8 });

/** Splits `bytes` into pieces, cycling through `sizes`. */
function pieces(bytes: Uint8Array, sizes: readonly number[]): Uint8Array[] {
  const cut: Uint8Array[] = [];
  for (let offset = 0, i = 0; offset < bytes.byteLength; i++) {
    const size = sizes[i % sizes.length] ?? 1;
    cut.push(bytes.subarray(offset, offset + size));
    offset += size;
  }
  return cut;
}

test('frames round-trip regardless of how the stream is split', () => {
  fc.assert(
    fc.property(
      frames,
      fc.array(fc.integer({ min: 1, max: 700 }), { minLength: 1, maxLength: 5 }),
      (sent, sizes) => {
        const parser = new FrameParser();
        const received = pieces(Buffer.concat(sent.map(encodeFrame)), sizes)
          .flatMap((piece) => parser.push(piece))
          .map(splitPayload);
        assert.deepEqual(
          received.map((list) => list.map((bytes) => [...bytes])),
          sent.map((list) => list.map((bytes) => [...bytes])),
        );
        assert.equal(parser.held, 0);
      },
    ),
  );
});

test('when the frame decoder reuses its buffer, a payload stays valid until more data arrives', () => {
  fc.assert(
    fc.property(
      frames,
      fc.array(fc.integer({ min: 1, max: 700 }), { minLength: 1, maxLength: 5 }),
      (sent, sizes) => {
        const parser = new FrameParser(FRAME_BYTES_MAX, true);
        const received: number[][][] = [];
        for (const piece of pieces(Buffer.concat(sent.map(encodeFrame)), sizes))
          for (const payload of parser.push(piece))
            received.push(splitPayload(payload).map((bytes) => [...bytes]));
        assert.deepEqual(
          received,
          sent.map((list) => list.map((bytes) => [...bytes])),
        );
      },
    ),
  );
});

test('the frame decoder rejects invalid input without exceeding its buffer or message size limits', () => {
  fc.assert(
    fc.property(
      fc.array(fc.uint8Array({ maxLength: 200 }), { maxLength: 20 }),
      fc.integer({ min: 1, max: 500 }),
      (chunks, frameBytesMax) => {
        const parser = new FrameParser(frameBytesMax);
        let given = 0;
        try {
          for (const chunk of chunks) {
            given += chunk.byteLength;
            for (const payload of parser.push(chunk)) {
              assert.ok(payload.byteLength <= frameBytesMax);
              splitPayload(payload);
            }
            assert.ok(parser.held <= given && parser.held <= frameBytesMax + LENGTH_BYTES);
          }
        } catch (error) {
          assert.ok(
            isSkeinError(error, 'FRAME_INVALID') || isSkeinError(error, 'FRAME_TOO_LARGE'),
            String(error),
          );
        }
      },
    ),
    { numRuns: 500 },
  );
});

test('a flipped bit in a frame never crashes the decoder', () => {
  fc.assert(
    fc.property(
      fc.array(message, { minLength: 1, maxLength: 8 }),
      fc.nat(),
      fc.nat(7),
      (list, at, bit) => {
        const bytes = encodeFrame(list);
        bytes[at % bytes.byteLength]! ^= 1 << bit;
        try {
          for (const payload of new FrameParser().push(bytes)) splitPayload(payload);
        } catch (error) {
          assert.ok(
            isSkeinError(error, 'FRAME_INVALID') || isSkeinError(error, 'FRAME_TOO_LARGE'),
            String(error),
          );
        }
      },
    ),
  );
});

test('rejects an oversized frame before buffering its payload', () => {
  const parser = new FrameParser();
  const length = new Uint8Array(LENGTH_BYTES);
  new DataView(length.buffer).setUint32(0, FRAME_BYTES_MAX + 1);
  assert.throws(
    () => parser.push(length),
    (error) => isSkeinError(error, 'FRAME_TOO_LARGE'),
  );
  assert.equal(parser.held, 0);
  assert.throws(
    () => parser.push(encodeFrame([new Uint8Array(1)])),
    (error) => isSkeinError(error, 'FRAME_INVALID'),
  );
});

test('rejects empty frames and inconsistent lengths', () => {
  assert.throws(
    () => new FrameParser().push(new Uint8Array(LENGTH_BYTES)),
    (error) => isSkeinError(error, 'FRAME_INVALID'),
  );
  assert.throws(
    () => splitPayload(Uint8Array.of(0, 0)),
    (error) => isSkeinError(error, 'FRAME_INVALID'),
  );
  assert.throws(
    () => splitPayload(Uint8Array.of(0, 0, 0, 2, 1)),
    (error) => isSkeinError(error, 'FRAME_INVALID'),
  );
});

test('enforces message size and count limits within a frame', () => {
  const large = new Uint8Array(LENGTH_BYTES);
  new DataView(large.buffer).setUint32(0, MESSAGE_BYTES_MAX + 1);
  assert.throws(
    () => splitPayload(large),
    (error) => isSkeinError(error, 'FRAME_TOO_LARGE'),
  );
  assert.throws(
    () => splitPayload(new Uint8Array((FRAME_MESSAGES_MAX + 1) * LENGTH_BYTES)),
    (error) => isSkeinError(error, 'FRAME_TOO_LARGE'),
  );
});

test('a maximum-size message fits in one frame', () => {
  const bytes = encodeFrame([new Uint8Array(MESSAGE_BYTES_MAX)]);
  const [payload] = new FrameParser().push(bytes);
  assert.equal(splitPayload(payload!)[0]?.byteLength, MESSAGE_BYTES_MAX);
});
