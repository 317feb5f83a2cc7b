import type { Slice } from './slice.ts';

/** Whether two byte arrays have the same length and contents. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.byteLength !== b.byteLength) return false;
  for (let at = 0; at < a.byteLength; at++) if (a[at] !== b[at]) return false;
  return true;
}

/** Copies byte arrays into one new array. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** The number of bytes copied per `Slice` step. */
const COPIED_PER_STEP = 64;

/** Like `concatBytes`, but yields whenever the slice is used up. */
export function* concatInSlices(
  parts: readonly Uint8Array[],
  slice: Slice,
): Generator<undefined, Uint8Array> {
  const whole = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
    if (slice.spent(part.length / COPIED_PER_STEP)) yield undefined;
  }
  return whole;
}
