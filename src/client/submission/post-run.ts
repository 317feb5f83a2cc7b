/** Sends a compiled run to a node. */
import { usesShares } from '../../core/cell/spec/shares/uses-shares.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import type { AcceptedJson } from '../../http/views/runs.ts';
import type { Client } from '../client.ts';

/**
 * @param isRepeatable Whether to use an idle connection, which may hide that a node got the request.
 * @param signalUntilSent Ends the submission, unless a node may have received it.
 */
export function postRun(
  client: Client,
  spec: RunSpec,
  requestKey: string,
  isRepeatable = false,
  signalUntilSent?: AbortSignal,
): Promise<AcceptedJson> {
  const body = { spec, ...(usesShares(spec) && { justListed: true }) };
  return client.call('POST /api/v1/runs', { body, requestKey, isRepeatable, signalUntilSent });
}
