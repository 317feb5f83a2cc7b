/** Finds out whether a submitted run resumes another, without decoding most of those that do not. */
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import { isSkeinError } from '../../../errors.ts';
import { decodeSpecInSlices } from '../../../protocol/spec-codec.ts';

const HYPHEN = 0x2d;
/** A full run ID ends with a hyphen and the ID of a cell, which has this many hexadecimal digits. */
const CELL_ID_LENGTH = 32;

/** Returns the decoded spec if it has `resumes`. The reducer refuses one that cannot be decoded. */
export function* resumingSpec(
  bytes: Uint8Array,
  slice: Slice,
): Generator<undefined, RunSpec | undefined> {
  if (!hasRunId(bytes)) return undefined;
  try {
    const spec = yield* decodeSpecInSlices(bytes, slice);
    return spec.resumes === undefined ? undefined : spec;
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    return undefined;
  }
}

function hasRunId(bytes: Uint8Array): boolean {
  for (let at = bytes.indexOf(HYPHEN); at !== -1; at = bytes.indexOf(HYPHEN, at + 1)) {
    let digits = 0;
    while (digits < CELL_ID_LENGTH && isHexDigit(bytes[at + 1 + digits] ?? 0)) digits++;
    if (digits === CELL_ID_LENGTH) return true;
  }
  return false;
}

function isHexDigit(byte: number): boolean {
  return (byte >= 0x30 && byte <= 0x39) || (byte >= 0x61 && byte <= 0x66);
}
