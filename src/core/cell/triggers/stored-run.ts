/** Encodes the compiled run of a trigger as text, in the form that snapshots use for specs. */
import { isSkeinError } from '../../../errors.ts';
import { EncodedReader, type EncodedValue } from '../../lib/encoded-value.ts';
import { runToCompletion } from '../../lib/slice.ts';
import { encodeSpecInSlices, readSpec } from '../spec/spec-encoding.ts';
import type { RunSpec } from '../spec/types.ts';

export function encodeStoredRun({ trigger: _trigger, ...spec }: RunSpec): string {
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
