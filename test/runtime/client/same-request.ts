import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
import { encodeSpec } from '../../../src/protocol/spec-codec.ts';
import { matchesRequest } from '../../../src/runtime/client/key-used.ts';

/** Whether a leader answers the submission of `asked` with the run that its key has `made`. */
export function isSameRequest(asked: RunSpec, made: RunSpec): boolean {
  const run = { source: null, summary: false, rerunOf: 0, spec: made } as unknown as RunRecord;
  const request = { type: 'submit', requestKey: 'k' } as const;
  return runToCompletion((slice) => matchesRequest(request, encodeSpec(asked), run, slice));
}
