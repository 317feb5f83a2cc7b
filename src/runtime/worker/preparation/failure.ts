/** Turns an error that a step has met into the error of the module. */
import { isSkeinError, type ErrorCode } from '../../../errors.ts';
import type { FetchFailure } from '../fetcher.ts';
import type { Claim, StepFailure } from './step.ts';

export function failureOf(claim: Claim, { error: cause, cid }: FetchFailure): StepFailure {
  const code = codeOf(cause);
  const bundle = claim.code.find((blob) => blob.cid === cid);
  const what = bundle === undefined ? 'an input' : `the bundle of ${bundle.name}`;
  const message =
    code === 'MODULE_INPUT' || code === 'INPUT_MISSING'
      ? `${what} could not be fetched: ${cause.message}`
      : cause.message;
  return { error: { code, message } };
}

/**
 * Maps a fetch error to the module's error code. A resource shortage on this node becomes
 * NODE_EXHAUSTED, which requeues the module, because another node may have capacity.
 */
function codeOf(cause: Error): ErrorCode {
  if (!isSkeinError(cause)) return 'MODULE_INPUT';
  if (
    cause.code === 'BLOB_DISK_FULL' ||
    cause.code === 'BLOB_STORE_FAILED' ||
    cause.code === 'LIMIT_EXCEEDED'
  )
    return 'NODE_EXHAUSTED';
  if (cause.code === 'BLOB_NOT_FOUND') return 'INPUT_MISSING';
  return cause.code.startsWith('BLOB_') ? 'MODULE_INPUT' : cause.code;
}
