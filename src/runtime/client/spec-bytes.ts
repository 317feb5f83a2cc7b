/** Converts encoded run specifications for nodes that run other versions. */
import { supports, LEVEL } from '../../core/cell/spec/level.ts';
import { needsNewer, reducedTo, unknownAt } from '../../core/cell/spec/versioned-fields.ts';
import { filesOnShares } from '../../core/cell/spec/shares/share-inputs.ts';
import type { Slice } from '../../core/lib/slice.ts';
import { isSkeinError, type SkeinError } from '../../errors.ts';
import { decodeSpecInSlices, encodeSpecInSlices } from '../../protocol/spec-codec.ts';
import {
  containsMarkBytes,
  hasLeadingMark,
  withoutLeadingMarks,
} from '../../core/lib/byte-order-mark.ts';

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
    const losesMarks = !supports(level, 'oneForm') && containsMarkBytes(bytes);
    const known = reducedTo(level, losesMarks ? withoutLeadingMarks(spec) : spec);
    if (losesMarks && hasLeadingMark(known))
      return needsNewer('a map whose keys differ only in a byte order mark');
    if (known === spec && !isNewer && !losesMarks) return bytes;
    return yield* encodeSpecInSlices(known, slice);
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    return error;
  }
}

/** Whether a specification has files on a share. Returns false if it cannot be decoded. */
export function* hasShareFiles(bytes: Uint8Array, slice: Slice): Generator<undefined, boolean> {
  try {
    return filesOnShares(yield* decodeSpecInSlices(bytes, slice)).length > 0;
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    return false;
  }
}
