/** Finds out whether a submitted run resumes another, without decoding those that do not. */
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import { isSkeinError } from '../../../errors.ts';
import { decodeSpecInSlices, hasResumes } from '../../../protocol/spec-codec.ts';

/** Returns the decoded spec if it has `resumes`. The reducer refuses one that cannot be decoded. */
export function* resumingSpec(
  bytes: Uint8Array,
  slice: Slice,
): Generator<undefined, RunSpec | undefined> {
  try {
    if (!(yield* hasResumes(bytes, slice))) return undefined;
    const spec = yield* decodeSpecInSlices(bytes, slice);
    return spec.resumes === undefined ? undefined : spec;
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    return undefined;
  }
}
