/** Converts encoded run specifications for nodes that run other versions. */
import { LEVEL } from '../../core/cell/spec/level.ts';
import { needsNewer, unknownAt } from '../../core/cell/spec/versioned-fields.ts';
import type { Slice } from '../../core/lib/slice.ts';
import { isSkeinError, type SkeinError } from '../../errors.ts';
import { decodeSpecInSlices, encodeSpecInSlices } from '../../protocol/spec-codec.ts';
import { specAtLevel } from '../../records/run.ts';

/**
 * Re-encodes a specification for the given protocol level, or returns an error if that is not
 * possible.
 * @param isNewer Whether a newer version may have encoded it.
 */
export function* specBytesAt(
  level: number,
  bytes: Uint8Array,
  isNewer: boolean,
  slice: Slice,
): Generator<undefined, Uint8Array | SkeinError> {
  if (level >= LEVEL && !isNewer) return bytes;
  try {
    const spec = yield* decodeSpecInSlices(bytes, slice);
    const unsaid = unknownAt(level, spec);
    if (unsaid !== undefined) return needsNewer(unsaid);
    const known = specAtLevel(spec, level);
    if (known === spec && !isNewer) return bytes;
    return yield* encodeSpecInSlices(known, slice);
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    return error;
  }
}
