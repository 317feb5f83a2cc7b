/**
 * Encodes long lists in slices. The output is identical to that of `encodeWire`, but encoding does
 * not block the event loop.
 */
import { concatInSlices } from '../../core/lib/bytes.ts';
import type { Slice } from '../../core/lib/slice.ts';
import { encodeWire } from './message-bytes.ts';

/** Number of list items passed to the CBOR encoder in one call. */
const BATCH_ITEMS = 100;
/** A batch ends early once its strings have this length, as with modules that have large values. */
const BATCH_TEXT_LENGTH = 256 * 1024;
/** One step of the `Slice` work budget pays for encoding 2 bytes. */
const ENCODED_PER_STEP = 2;

export class SlicedWriter {
  readonly #pieces: Uint8Array[] = [];

  /**
   * Writes one item of the current list.
   * @returns its cost in `Slice` steps.
   */
  value(item: unknown): number {
    const encoded = encodeWire(item);
    this.#pieces.push(encoded);
    return encoded.length / ENCODED_PER_STEP;
  }

  /** Starts a list of `length` items, which the caller must write next. */
  list(length: number): void {
    this.#pieces.push(listHead(length));
  }

  /**
   * Writes a whole list.
   * @param make Returns the wire form of item `i`.
   * @param steps The cost of one call to `make`.
   */
  *items(
    length: number,
    make: (i: number) => unknown,
    steps: number,
    slice: Slice,
  ): Generator<undefined, void> {
    this.list(length);
    for (let i = 0; i < length;) {
      const batch: unknown[] = [];
      let text = 0;
      while (i < length && batch.length < BATCH_ITEMS && text < BATCH_TEXT_LENGTH) {
        const item = make(i++);
        batch.push(item);
        text += textLength(item);
        if (slice.spent(steps)) yield undefined;
      }
      const encoded = encodeWire(batch);
      this.#pieces.push(encoded.subarray(listHead(batch.length).length));
      if (slice.spent(encoded.length / ENCODED_PER_STEP)) yield undefined;
    }
  }

  bytes(slice: Slice): Generator<undefined, Uint8Array> {
    return concatInSlices(this.#pieces, slice);
  }
}

function textLength(item: unknown): number {
  if (typeof item === 'string') return item.length;
  let length = 0;
  if (Array.isArray(item)) for (const part of item) length += textLength(part);
  return length;
}

const LIST = 0x80;

function listHead(length: number): Uint8Array {
  if (length < 24) return Uint8Array.of(LIST | length);
  if (length < 0x100) return Uint8Array.of(LIST | 24, length);
  if (length < 0x1_0000) return Uint8Array.of(LIST | 25, length >>> 8, length);
  return Uint8Array.of(LIST | 26, length >>> 24, length >>> 16, length >>> 8, length);
}
