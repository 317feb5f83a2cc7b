/** Tells the requests of clients from a node's own, which wait for a leader while it is cut off. */
import { requestRow } from '../../protocol/client-request.ts';
import type { ClientRequest } from '../../protocol/messages.ts';

/** The node acts on the answers to these queries, so they must come from a leader. */
const OWN_QUERIES: ReadonlySet<string> = new Set([
  'placeClaims',
  'sealedWith',
  'watchedTriggers',
  'fileAdmission',
  'seenFiles',
]);

export function isClientQuery(query: string): boolean {
  return !OWN_QUERIES.has(query);
}

export function isClientWrite(request: ClientRequest): boolean {
  if (request.type === 'fire') return request.kind !== 'files';
  if (request.type === 'put') return request.reseals === undefined;
  return !requestRow(request).isInternal;
}
