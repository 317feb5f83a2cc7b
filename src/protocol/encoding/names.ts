/**
 * Caches the encoded and decoded forms of IDs and names, which recur in every message. This avoids
 * converting them character by character each time, and makes comparisons fast because equal names
 * are the same string object.
 */
import { Token, Tokenizer, Type, type DecodeOptions } from 'cborg';
import { NAME_CACHE_SIZE } from '../limits.ts';

const NAME_BYTES_MIN = 8;
const NAME_BYTES_MAX = 96;

const written = new Map<string, Token>();

/**
 * A caching string encoder for cborg's `typeEncoders`. Use it only for messages whose strings are
 * all names.
 */
export function nameToken(name: string): Token {
  const known = written.get(name);
  if (known !== undefined) return known;
  if (written.size >= NAME_CACHE_SIZE) written.clear();
  const token = new Token(Type.string, name);
  written.set(name, token);
  return token;
}

/**
 * Decoded tokens, indexed by a hash of a few of their bytes. A hit is confirmed by comparing all
 * bytes.
 */
const read: (Token | undefined)[] = Array.from({ length: NAME_CACHE_SIZE }, () => undefined);

/** A cborg tokenizer that reuses the tokens of short strings that it has decoded before. */
export class NameTokenizer extends Tokenizer {
  constructor(bytes: Uint8Array, options: DecodeOptions) {
    // Convert a Buffer to a plain Uint8Array, or byte strings would be decoded as Buffers too.
    super(
      bytes.constructor === Uint8Array
        ? bytes
        : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength),
      options,
    );
  }

  override next(): Token {
    const { data, _pos: start } = this;
    const head = data[start] as number;
    // Match a CBOR string whose length is in the initial byte or the byte after it.
    const from = head > 0x60 && head < 0x78 ? start + 1 : head === 0x78 ? start + 2 : 0;
    if (from === 0) return super.next();
    const length = from === start + 1 ? head - 0x60 : (data[start + 1] as number);
    const end = from + length;
    if (length < NAME_BYTES_MIN || length > NAME_BYTES_MAX || end > data.length)
      return super.next();
    const slot = slotOf(data, from, length);
    const known = read[slot];
    if (
      known !== undefined &&
      known.encodedLength === end - start &&
      isSame(known.value as string, data, from, length)
    ) {
      this._pos = end;
      return known;
    }
    const token = super.next();
    read[slot] = token;
    return token;
  }
}

function slotOf(data: Uint8Array, from: number, length: number): number {
  const sum =
    7 * length +
    31 * (data[from] as number) +
    127 * (data[from + length - 1] as number) +
    517 * (data[from + (length >> 1)] as number) +
    67 * (data[from + (length >> 2)] as number);
  return sum % NAME_CACHE_SIZE;
}

/**
 * Whether `text` equals these UTF-8 bytes. It is always false for non-ASCII text, whose length
 * differs from its byte count.
 */
function isSame(text: string, data: Uint8Array, from: number, length: number): boolean {
  if (text.length !== length) return false;
  for (let i = 0; i < length; i += 1) if (text.charCodeAt(i) !== data[from + i]) return false;
  return true;
}
