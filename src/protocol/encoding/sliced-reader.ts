/**
 * Decodes long lists in slices, so that a specification of 100,000 modules does not block the event
 * loop.
 */
import type { Slice } from '../../core/lib/slice.ts';
import { Reader, invalid, type Surplus } from './reader.ts';
import { CborCursor } from './wire-cbor.ts';

/** Decoding a list item costs 20 steps of the `Slice` work budget, plus one step per 2 bytes. */
const ITEM_STEPS = 20;
const BYTES_PER_STEP = 2;

/**
 * Reads a positional array whose long lists are decoded in slices. It accepts exactly the same
 * input as `decodeMessage`. Every method throws SkeinError FRAME_INVALID if the next field is
 * missing or invalid.
 */
export class SlicedReader {
  readonly #cursor: CborCursor;
  readonly #surplus: Surplus;
  #remaining: number;

  constructor(bytes: Uint8Array, surplus: Surplus) {
    this.#surplus = surplus;
    this.#cursor = new CborCursor(bytes);
    this.#remaining = this.#cursor.list();
  }

  /** The offset of the next field. */
  get position(): number {
    return this.#cursor.position;
  }

  /** Decodes the next `count` fields without yielding. */
  fields(count: number): Reader {
    if (this.#remaining < count)
      throw invalid(`a list is missing ${count - this.#remaining} fields`);
    this.#remaining -= count;
    return new Reader(
      Array.from({ length: count }, () => this.#cursor.value()),
      this.#surplus,
    );
  }

  /** Decodes up to `countMax` fields, or fewer if the array ends. */
  upTo(countMax: number): Reader {
    return this.fields(Math.min(countMax, this.#remaining));
  }

  *list<T>(
    item: (reader: Reader) => T,
    lengthMax: number,
    slice: Slice,
  ): Generator<undefined, T[]> {
    if (this.#remaining-- === 0) throw invalid('a list is missing');
    const length = this.#cursor.list();
    if (length > lengthMax)
      throw invalid(`a list of ${length} items exceeds the limit of ${lengthMax}`);
    const items: T[] = [];
    while (items.length < length) {
      const before = this.#cursor.position;
      items.push(item(new Reader(this.#cursor.value(), this.#surplus)));
      if (slice.spent(ITEM_STEPS + (this.#cursor.position - before) / BYTES_PER_STEP))
        yield undefined;
    }
    return items;
  }

  end(): void {
    for (; this.#remaining > 0; this.#remaining--) {
      this.#cursor.value();
      this.#surplus.found = true;
    }
    if (!this.#cursor.ended) throw invalid('unexpected trailing data');
  }
}
