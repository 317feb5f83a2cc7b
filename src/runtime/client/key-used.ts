/**
 * Detects a request key that is reused for a different run. Without this check, the client would
 * mistake the first request's run for its own.
 */
import type { RunRecord } from '../../core/cell/state/state.ts';
import type { Reply, RunSpec } from '../../core/cell/spec/types.ts';
import { wholeBytes } from '../../core/lib/patched-bytes.ts';
import type { Slice } from '../../core/lib/slice.ts';
import { isSkeinError } from '../../errors.ts';
import type { ClientRequest } from '../../protocol/messages.ts';
import { decodeSpec, decodeSpecInSlices, encodeSpecInSlices } from '../../protocol/spec-codec.ts';
import { isSameRun } from '../../upgrade/requests/same-run.ts';
import { containsMarkBytes, withoutLeadingMarks } from '../../core/lib/byte-order-mark.ts';
import { submittedJob } from '../../core/cell/batches/commands.ts';
import type { RunNumber } from '../../core/lib/ids.ts';

export const keyUsed: Extract<Reply, { type: 'error' }> = {
  type: 'error',
  code: 'REQUEST_KEY_USED',
  message: 'this request key was already used for a different run; use a unique key for each run',
};

/**
 * Returns whether a request asks for the same run that its request key already created. If too
 * little of that run is retained to compare, it is assumed to match.
 * @param bytes The encoded specification, for a submit request.
 */
export function* matchesRequest(
  request: ClientRequest,
  bytes: Uint8Array,
  run: RunRecord | undefined,
  slice: Slice,
): Generator<undefined, boolean> {
  if (run === undefined) return true;
  if (request.type === 'rerun')
    return (
      run.rerunOf === request.run && (run.spec.noCache === true) === (request.noCache === true)
    );
  if (run.rerunOf !== 0) return false;
  if (run.source === null && run.summary) return true;
  const known = wholeBytes(run.source ?? (yield* encodeSpecInSlices(run.spec, slice)));
  const asked = yield* decoded(bytes, slice);
  const made = yield* decoded(known, slice);
  return asked === undefined || made === undefined || (yield* isSameRun(asked, made, slice));
}

/** Refuses each job of a batch whose key belongs to a different run. */
export function* withKeysChecked(
  { jobs }: Extract<ClientRequest, { type: 'submitJobs' }>,
  bytes: Uint8Array,
  answer: Extract<Reply, { type: 'jobs' }>,
  runOf: (number: RunNumber) => RunRecord | undefined,
  slice: Slice,
): Generator<undefined, Reply> {
  const replies = [...answer.replies];
  for (const [position, reply] of replies.entries()) {
    if (reply.type !== 'run' || !reply.duplicate) continue;
    const { requestKey, job } = jobs[position]!;
    const asked = yield* encodeSpecInSlices(submittedJob(decodeSpec(bytes), job), slice);
    if (!(yield* matchesRequest({ type: 'submit', requestKey }, asked, runOf(reply.run), slice)))
      replies[position] = keyUsed;
  }
  return { type: 'jobs', replies };
}

function* decoded(bytes: Uint8Array, slice: Slice): Generator<undefined, RunSpec | undefined> {
  try {
    const spec = yield* decodeSpecInSlices(bytes, slice);
    // A stored run may have lost its byte order marks.
    return containsMarkBytes(bytes) ? withoutLeadingMarks(spec) : spec;
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    return undefined;
  }
}
