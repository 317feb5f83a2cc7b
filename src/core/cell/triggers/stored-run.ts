/** Encodes the compiled run of a trigger as text, in the form that snapshots use for specs. */
import { isSkeinError } from '../../../errors.ts';
import { EncodedReader, type EncodedValue } from '../../lib/encoded-value.ts';
import { runToCompletion } from '../../lib/slice.ts';
import { encodeSpecInSlices, readSpec } from '../spec/spec-encoding.ts';
import type { RunSpec } from '../spec/types.ts';
import { specAtLevel } from '../../../records/run.ts';

export function encodeStoredRun(run: RunSpec): string {
  // The reducer sets these fields for each run that it starts.
  const { trigger: _trigger, alignsValues: _alignsValues, ...spec } = run;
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

/** Whether nodes of `level` can decode a stored run. They reject fields that they do not know. */
export function isStoredRunKnownAt(level: number, text: string): boolean {
  const spec = text === '' ? undefined : decodeStoredRun(text);
  return spec === undefined || specAtLevel(spec, level) === spec;
}
