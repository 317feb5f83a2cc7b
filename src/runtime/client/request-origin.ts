/** Tells the requests of clients from a node's own, which wait for a leader while it is cut off. */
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
  switch (request.type) {
    case 'adopt':
    case 'closed':
    case 'audit':
    case 'watcher':
    case 'forgetFiles':
      return false;
    case 'fire':
      return request.kind !== 'files';
    case 'put':
      return request.reseals === undefined;
    default:
      return true;
  }
}
