/** Encodes short-lived outgoing messages into a shared buffer. */
import { encode, encodeInto, type EncodeOptions } from 'cborg';
import { SLAB_BYTES } from './limits.ts';

/**
 * A new shared buffer (slab) is allocated when the current one has fewer bytes left than this. A
 * message that does not fit into the slab gets its own buffer.
 */
const SLAB_BYTES_LEFT_MIN = 2048;

let slab = new Uint8Array(SLAB_BYTES);

/**
 * Encodes a message into a shared buffer, because allocating a buffer costs more than encoding a
 * small message. The result keeps the whole buffer alive, so do not use this for long-lived data
 * such as commands and snapshots.
 */
export function encodeMessage(value: unknown, options?: EncodeOptions): Uint8Array {
  if (slab.length < SLAB_BYTES_LEFT_MIN) slab = new Uint8Array(SLAB_BYTES);
  let written: number;
  try {
    written = encodeInto(value, slab, options).written;
  } catch {
    // The value is either too large for the slab or not encodable. In the second case, `encode`
    // throws the real error.
    return encode(value, options);
  }
  const bytes = slab.subarray(0, written);
  slab = slab.subarray(written);
  return bytes;
}
