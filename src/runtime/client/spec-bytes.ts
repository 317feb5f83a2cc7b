/** Converts encoded run specifications for nodes that run other versions. */
import { LEVEL } from '../../core/cell/spec/level.ts';
import {
  needsNewer,
  versionedFingerprint,
  reducedTo,
  unknownAt,
} from '../../core/cell/spec/versioned-fields.ts';
import { numberTypesText } from '../../core/cell/spec/python/number-types.ts';
import { filesOnShares } from '../../core/cell/spec/shares/share-inputs.ts';
import type { Slice } from '../../core/lib/slice.ts';
import { isSkeinError, type SkeinError } from '../../errors.ts';
import { decodeSpecInSlices, encodeSpecInSlices } from '../../protocol/spec-codec.ts';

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
    const known = reducedTo(level, spec);
    if (known === spec && !isNewer) return bytes;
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

/**
 * A normalized form of a specification, equal for equivalent specifications from different
 * versions.
 */
export interface Comparable {
  /**
   * The encoded specification with only the fields of protocol level 0. Newer optional fields are
   * left out, because an older node may have dropped them in transit.
   */
  readonly bytes: Uint8Array;
  /** A fingerprint of the fields above protocol level 0 that older nodes never drop. */
  readonly newerFields: string;
  /** Tells `1.0` from `1`. It is undefined if an older version has compiled or stored the run. */
  readonly numberTypes: string | undefined;
}

/** Normalizes a specification for comparison. Returns undefined if it cannot be decoded. */
export function* comparableSpec(
  bytes: Uint8Array,
  slice: Slice,
): Generator<undefined, Comparable | undefined> {
  try {
    const spec = yield* decodeSpecInSlices(bytes, slice);
    const known = yield* encodeSpecInSlices(reducedTo(0, spec), slice);
    return {
      bytes: known,
      newerFields: versionedFingerprint(spec),
      numberTypes: numberTypesText(spec),
    };
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    return undefined;
  }
}
