/** Says what a failed attempt means for a request. */
import { isSkeinError, type ErrorCode } from '../../errors.ts';
import { isNodeTooOld } from '../old-node.ts';

/**
 * - `unsent`: no node received the request.
 * - `refused`: a node did nothing, but it or another node may accept the request later.
 * - `unknown`: a node may have carried out the request.
 * - `final`: another attempt would fail in the same way.
 */
export type FailureKind = 'unsent' | 'refused' | 'unknown' | 'final';

/** The fields of an error's `data` that describe a failed attempt. */
export interface FailureFacts {
  /** Set if the error is a node's own response, and not that of a proxy or a socket. */
  readonly isFromNode?: boolean;
  /** Set if a server accepted the connection and then dropped it, or a proxy answered for it. */
  readonly answered?: boolean;
  /** Set if a node may have received this attempt, or an earlier one, without responding. */
  readonly mayBeDelivered?: boolean;
  /** Set if the node says that it has not recorded the request. */
  readonly unrecorded?: boolean;
  /** Set if the node is busy. */
  readonly retryable?: boolean;
  /** Set if the token has exceeded its rate of requests. */
  readonly rate?: { readonly perMinute: number; readonly delayMs: number };
  /** The clause that follows the endpoint's name in a list of failures. */
  readonly reason?: string;
  readonly hint?: string;
}

/** With these codes, a node says that the cluster cannot serve requests at present. */
const OUTAGE_CODES: readonly ErrorCode[] = [
  'NO_LEADER',
  'NO_QUORUM',
  'CELL_CLOSED',
  'NODE_STOPPING',
];

export function factsOf(error: unknown): FailureFacts {
  return isSkeinError(error) ? error.data : {};
}

export function classifyFailure(error: unknown): FailureKind {
  if (!isSkeinError(error) || isNodeTooOld(error)) return 'final';
  const { answered, mayBeDelivered, unrecorded, retryable, rate, reason } = factsOf(error);
  if (error.code === 'API_UNREACHABLE')
    return answered === true || mayBeDelivered === true ? 'unknown' : 'unsent';
  if (OUTAGE_CODES.includes(error.code))
    return unrecorded === true && mayBeDelivered !== true ? 'refused' : 'unknown';
  if (error.code === 'VERSION_MISMATCH' || retryable === true || rate !== undefined)
    return 'refused';
  // A proxy has refused the request, for example because of its size.
  return reason === undefined ? 'final' : 'unsent';
}

/** Whether a retry may succeed, on another node or on the same one a moment later. */
export function isTransient(error: unknown): boolean {
  if (!isSkeinError(error) || isNodeTooOld(error)) return false;
  const { code } = error;
  return code === 'API_UNREACHABLE' || code === 'VERSION_MISMATCH' || OUTAGE_CODES.includes(code);
}

/** Whether a write that failed with this error may still have been recorded. */
export function isOutcomeUnknown(error: unknown): boolean {
  return classifyFailure(error) === 'unknown';
}

/** Whether there was no sign of a node, not even of one that is starting or stopping. */
export function isUnreached(error: unknown): boolean {
  return isSkeinError(error, 'API_UNREACHABLE') && factsOf(error).answered !== true;
}
