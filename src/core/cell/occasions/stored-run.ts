/** Encodes the compiled run of a trigger as text, in the form that snapshots use for specs. */
import { isSkeinError } from '../../../errors.ts';
import { EncodedReader, type EncodedValue } from '../../lib/encoded-value.ts';
import { runToCompletion } from '../../lib/slice.ts';
import { encodeSpecInSlices, readSpec } from '../spec/encoding/spec-encoding.ts';
import type { RunSpec } from '../spec/types.ts';
import { unknownAt } from '../spec/versioned-fields.ts';
import { specAtLevel } from '../../../records/run.ts';

export function encodeStoredRun(run: RunSpec): string {
  // The reducer sets these fields for each run that it starts.
  const {
    trigger: _trigger,
    occasion: _occasion,
    alignsValues: _alignsValues,
    omitsFailedItems: _omitsFailedItems,
    isDeliveredPush: _isDeliveredPush,
    repairs: _repairs,
    continuedKeys: _continuedKeys,
    ...spec
  } = run;
  return JSON.stringify(runToCompletion((slice) => encodeSpecInSlices(spec, false, slice)));
}

/** Returns undefined if the text is not an encoded spec. The spec is not validated. */
export function decodeStoredRun(text: string): RunSpec | undefined {
  try {
    return readSpec(new EncodedReader([text], 'trigger').json() as EncodedValue, false);
  } catch (error) {
    if (!isSkeinError(error, 'LOG_DAMAGED')) throw error;
    return undefined;
  }
}

/**
 * Removes the fields that nodes of `level` would reject from a stored run.
 * @returns undefined if the run depends on one of them.
 */
export function storedRunAt(level: number, text: string): string | undefined {
  const spec = text === '' ? undefined : decodeStoredRun(text);
  if (spec === undefined) return text;
  if (unknownAt(level, spec) !== undefined) return undefined;
  const known = specAtLevel(spec, level);
  return known === spec ? text : encodeStoredRun(known);
}
