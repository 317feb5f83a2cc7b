/** Obtains copies of some files by asking nodes in turn. */
import type { NodeId } from '../../core/lib/ids.ts';
import { wait, type Flow } from '../flow.ts';
import type { CopyOutcome, CopyRequest, CopyRequests } from './copy-requests.ts';

export interface CopyToAnyRequest extends Pick<CopyRequest, 'refs' | 'holders' | 'urgent'> {
  /** Receives the function that cancels each request. A cancelled flow never returns. */
  readonly onRequest?: (cancel: () => void) => void;
}

/**
 * Asks the candidates one after another, until `wanted` of them have the files.
 * @returns The nodes that took a copy, which may be fewer.
 */
export function* copyToAny(
  requests: Pick<CopyRequests, 'ask'>,
  { onRequest, ...request }: CopyToAnyRequest,
  candidates: readonly NodeId[],
  wanted = 1,
): Flow<NodeId[]> {
  const keepers: NodeId[] = [];
  for (const node of candidates) {
    if (keepers.length >= wanted) break;
    const outcome = yield* wait<CopyOutcome>((done) => {
      const cancel = requests.ask({ ...request, node, check: false, done });
      onRequest?.(cancel);
    });
    if (outcome === 'whole') keepers.push(node);
  }
  return keepers;
}
