/** Submits a run that may already be encoded to a cluster that may not have reached level 6. */
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { allowsFallback, sendOlderForm } from '../../pipeline/compile/partial-runs/fallback.ts';
import { decodeSpecInSlices, type EncodedSpec } from '../../protocol/spec-codec.ts';
import { inSlices } from '../in-slices.ts';

/** Works like `sendWithFallback`, and decodes the run only if it was refused. */
export async function submitWithFallback<T>(
  spec: RunSpec | EncodedSpec,
  send: (spec: RunSpec | EncodedSpec) => Promise<T>,
  warn: (warning: string) => void,
): Promise<T> {
  try {
    return await send(spec);
  } catch (error) {
    if (!allowsFallback(error)) throw error;
    const decoded =
      'bytes' in spec ? await inSlices((slice) => decodeSpecInSlices(spec.bytes, slice)) : spec;
    return sendOlderForm(decoded, error, send, warn);
  }
}
