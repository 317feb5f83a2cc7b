/** The CBOR decoding options of the wire protocol, and an incremental decoder. */
import { tokensToObject, Tokenizer, type DecodeOptions } from 'cborg';
import type { Slice } from '../../core/lib/slice.ts';
import { errorMessage, SkeinError } from '../../errors.ts';

/**
 * Maps are decoded as `Map`, so that a peer's keys cannot pollute a prototype. Integers outside the
 * safe range are rejected.
 */
export const wireCbor: DecodeOptions = {
  useMaps: true,
  rejectDuplicateMapKeys: true,
  allowUndefined: false,
  allowIndefinite: false,
  allowBigInt: false,
};

/** The top three bits of the first byte of a list. */
const LIST_MAJOR_TYPE = 4;
/** Reading one token costs this many `Slice` steps. */
const TOKEN_STEPS = 2;

/**
 * Decodes CBOR one item at a time. It accepts exactly the same input as cborg's `decode`. Every
 * method throws SkeinError FRAME_INVALID on bad input.
 */
export class CborCursor {
  readonly #bytes: Uint8Array;
  readonly #tokens: Tokenizer;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    // Convert a Buffer to a plain Uint8Array, or byte strings would be decoded as Buffers too.
    this.#tokens = new Tokenizer(
      new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength),
      wireCbor,
    );
  }

  get position(): number {
    return this.#tokens.pos();
  }

  get ended(): boolean {
    return this.#tokens.done();
  }

  /** Whether the next item is a list. */
  get isAtList(): boolean {
    return this.#bytes[this.position]! >>> 5 === LIST_MAJOR_TYPE;
  }

  /** Decodes the next complete item. */
  value(): unknown {
    const value: unknown = cbor(() => tokensToObject(this.#tokens, wireCbor));
    // cborg returns a symbol at the end of the input or for an unmatched break code.
    if (typeof value === 'symbol')
      throw new SkeinError('FRAME_INVALID', 'not CBOR: unexpected end of data');
    return value;
  }

  /** Passes over the next `count` items without building them. */
  *skip(count: number, slice: Slice): Generator<undefined, void> {
    for (let left = count; left > 0; left--) {
      const { type, value } = cbor(() => this.#tokens.next());
      if (type.name === 'array') left += value as number;
      else if (type.name === 'map') left += 2 * (value as number);
      else if (type.name === 'tag') left++;
      if (slice.spent(TOKEN_STEPS)) yield undefined;
    }
  }

  /**
   * Reads the header of a list, whose items follow.
   * @returns the number of items.
   */
  list(): number {
    const { type, value } = cbor(() => this.#tokens.next());
    if (type.name !== 'array') throw new SkeinError('FRAME_INVALID', 'expected a list');
    return value as number;
  }
}

function cbor<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw new SkeinError('FRAME_INVALID', `not CBOR: ${errorMessage(error)}`);
  }
}
