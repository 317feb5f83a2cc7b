/** Encodes short-lived outgoing messages into a shared buffer. */
import { encode, encodeInto, type EncodeOptions } from 'cborg';
import { SLAB_BYTES } from './limits.ts';

/**
 * A new slab is allocated when less than this is left. A message that does not fit into the slab
 * gets its own buffer.
 */
const SLAB_BYTES_LEFT_MIN = 2048;

let slab = new Uint8Array(SLAB_BYTES);

/**
 * Encodes a message into the shared slab, because allocating a buffer costs more than encoding a
 * small message. Retaining the result retains the whole slab, so do not use this for long-lived
 * data such as commands and snapshots.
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
