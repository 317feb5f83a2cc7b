/** Specifications on their way to nodes of other versions. */
import { LEVEL } from '../../core/cell/spec/level.ts';
import {
  needsNewer,
  newerWords,
  reducedTo,
  unknownAt,
} from '../../core/cell/spec/versioned-fields.ts';
import type { Slice } from '../../core/lib/slice.ts';
import { isSkeinError, type SkeinError } from '../../errors.ts';
import { decodeSpecInSlices, encodeSpecInSlices } from '../../protocol/spec-codec.ts';

/**
 * The specification as versions of this level write it, or why it cannot be read.
 * @param isNewer a later version than this one may have written it.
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

/** What two specifications have in common that ask for the same. */
export interface Comparable {
  /** With what the first version knows of it: other things that it did not know may have been left out. */
  readonly bytes: Uint8Array;
  /** What is never left out. */
  readonly words: string;
}

/** @returns undefined when it cannot be read. */
export function* comparableSpec(
  bytes: Uint8Array,
  slice: Slice,
): Generator<undefined, Comparable | undefined> {
  try {
    const spec = yield* decodeSpecInSlices(bytes, slice);
    const known = yield* encodeSpecInSlices(reducedTo(0, spec), slice);
    return { bytes: known, words: newerWords(spec) };
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    return undefined;
  }
}
