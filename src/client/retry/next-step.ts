/** Decides where a request goes after an attempt has failed. */
import { isSkeinError } from '../../errors.ts';
import { isRead } from '../connection/fallback.ts';
import { classifyFailure, factsOf } from './failure.ts';

/** What the decision needs to know about a request. */
export interface Route {
  readonly method: string;
  readonly path: string;
  /** Set if the request changes only the node that receives it. */
  readonly oneNode?: true | undefined;
  /** Set for a replicated write, which one side of a partition applies only once. */
  readonly hasRequestKey?: boolean;
}

/**
 * - `next`: try the next endpoint.
 * - `minority`: the majority lacks what was requested, so try the nodes that are cut off from it.
 * - `pin`: the node may have carried out the request, which must therefore go to no other.
 * - `stop`: end this round. The retry loop decides whether there is another.
 */
export type NextStep = 'next' | 'minority' | 'pin' | 'stop';

/** The routes that read the logs or the outputs of a run. */
const OUTPUT_ROUTE = /^\/api\/v1\/(?:runs\/|blobs:read$|blobs\/\w+(?::fetch|\/content|\/files))/;

/** @param canChoose Whether the user has named several nodes, which implies one cluster. */
export function nextStep(error: unknown, route: Route, canChoose: boolean): NextStep {
  const kind = classifyFailure(error);
  const { isFromNode = false, retryable = false, rate } = factsOf(error);
  if (kind === 'final') return canChoose && isMissing(error, route) ? 'minority' : 'stop';
  if (kind === 'unknown' && route.oneNode === true) return 'pin';
  // The other side of a partition would not know the request key, and would repeat the effects.
  const mayBeCutOff = isSkeinError(error, 'NO_QUORUM') || isSkeinError(error, 'NO_LEADER');
  if (kind === 'unknown' && mayBeCutOff && route.hasRequestKey === true) return 'pin';
  if (!isFromNode) return 'next';
  const mustWait = retryable || rate !== undefined;
  return canChoose && !mustWait && route.oneNode !== true ? 'next' : 'stop';
}

/** A run that a minority has accepted exists only there, and so do its outputs. */
function isMissing(error: unknown, { method, path }: Route): boolean {
  if (isSkeinError(error, 'RUN_NOT_FOUND')) return true;
  return isSkeinError(error, 'BLOB_NOT_FOUND') && isRead(method, path) && OUTPUT_ROUTE.test(path);
}
