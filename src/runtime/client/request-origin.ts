/** Tells the requests of clients from a node's own, which wait for a leader while it is cut off. */
import { requestRow } from '../../protocol/client-request.ts';
import type { ClientRequest } from '../../protocol/messages.ts';
import { queryNamed } from './queries.ts';

export function isClientQuery(query: string): boolean {
  return queryNamed(query)?.isInternal !== true;
}

export function isClientWrite(request: ClientRequest): boolean {
  if (request.type === 'fire') return request.kind !== 'files';
  if (request.type === 'put') return request.reseals === undefined;
  // Only the first report stands for a submission. A later one must not split the cluster.
  if (request.type === 'upload') return request.sequence === 0;
  if (request.type === 'delivered') return false;
  return !requestRow(request).isInternal;
}
