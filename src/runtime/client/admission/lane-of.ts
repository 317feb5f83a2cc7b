/** Says which requests need admission, and with which others they queue. */
import type { ClientRequest } from '../../../protocol/messages.ts';
import { SLICE_BYTES } from '../../paced-sender.ts';

/** The gateway does not know the task of a rerun. No task or pipeline has this name. */
const RERUNS = '';

/**
 * Returns undefined for a request that is sent at once.
 * @param submitted The run of a `submit` or `submitJobs`.
 */
export function laneOf(
  request: ClientRequest,
  submitted: { readonly name: string; readonly bytes: Uint8Array },
): string | undefined {
  if (request.type === 'fire') return request.kind === 'manual' ? request.name : undefined;
  if (request.type === 'fireJobs') return request.name;
  if (request.type === 'submitJobs') return submitted.name;
  if (request.type === 'rerun') return RERUNS;
  // A large run is paced by its transfer, whose time says nothing about commits.
  if (request.type === 'submit' && submitted.bytes.length <= SLICE_BYTES) return submitted.name;
  return undefined;
}
