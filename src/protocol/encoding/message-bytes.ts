/** Encodes CBOR with few allocations, because allocating a buffer costs more than filling it. */
import { encode, encodeInto, type EncodeOptions } from 'cborg';
import { SLAB_BYTES } from '../limits.ts';
import { changeMarkedTexts } from '../../core/lib/byte-order-mark.ts';

/** A reusable encoding buffer, large enough for nearly all messages and commands. */
const scratch = new Uint8Array(512 * 1024);

/** Writes the keys of each map in their own order. By default, shorter keys come first. */
export const inKeyOrder: EncodeOptions = { mapSorter: () => 0 };

let slab = new Uint8Array(SLAB_BYTES);
let slabUsed = 0;

/**
 * The decoder of every version drops one byte order mark from the start of a text. A text that
 * begins with a mark is therefore written with one more.
 */
export function escapeMarks<T>(value: T): T {
  return changeMarkedTexts(value, (text) => `\uFEFF${text}`);
}

/** The result is valid only until the next call. */
function encodeToScratch(given: unknown, options?: EncodeOptions): Uint8Array {
  const value = escapeMarks(given);
  try {
    return scratch.subarray(0, encodeInto(value, scratch, options).written);
  } catch {
    // The value is either too large or not encodable. In the second case, `encode` throws the real
    // error.
    return encode(value, options);
  }
}

/** Encodes arrays, strings, numbers, booleans, null and bytes into a buffer of their own. */
export function encodeWire(value: unknown, options?: EncodeOptions): Uint8Array {
  return new Uint8Array(encodeToScratch(value, options));
}

/**
 * Encodes a short-lived message. A small one shares a buffer (slab) with others and keeps all of it
 * alive, so use `encodeWire` for long-lived data such as commands and snapshots.
 */
export function encodeMessage(value: unknown, options?: EncodeOptions): Uint8Array {
  const bytes = encodeToScratch(value, options);
  if (bytes.length > SLAB_BYTES / 4) return new Uint8Array(bytes);
  if (slabUsed + bytes.length > SLAB_BYTES) [slab, slabUsed] = [new Uint8Array(SLAB_BYTES), 0];
  slab.set(bytes, slabUsed);
  slabUsed += bytes.length;
  return slab.subarray(slabUsed - bytes.length, slabUsed);
}
