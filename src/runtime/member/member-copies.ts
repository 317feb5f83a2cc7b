/** Copies a blob that takes over a part of the replicated state to the other members. */
import { nodeOfMember, type NodeId } from '../../core/lib/ids.ts';
import type { CopyOrder } from '../blobs/copy-order.ts';
import type { CopyRequests } from '../blobs/copy-requests.ts';
import { copyToAny } from '../blobs/copy-to-any.ts';
import { COPIES } from '../blobs/limits.ts';
import type { WrittenBlob } from '../blobs/state-blobs.ts';
import type { NodeContext } from '../context.ts';
import type { Flow } from '../flow.ts';
import type { Replica } from './replica.ts';

export interface MemberCopiesInit {
  readonly context: NodeContext;
  readonly replica: Replica;
  readonly requests: Pick<CopyRequests, 'ask'>;
  readonly inCopyOrder: CopyOrder;
}

/** Returns the other voters and standbys that are online. */
export function otherMembersOnline({ context, replica }: MemberCopiesInit): NodeId[] {
  const { voters, standbys } = replica.config;
  return [...new Set([...voters, ...standbys].map(nodeOfMember))].filter(
    (node) => node !== context.self && replica.state.sessionOfNode.has(node),
  );
}

/**
 * Copies a blob to as many members as there are voters, so that it is as safe as the state was.
 * @returns An error unless it has a second copy, or no other member is online to take one.
 */
export function* copyToMembers(
  init: MemberCopiesInit,
  { cid, size }: WrittenBlob,
): Flow<Error | undefined> {
  const { context, replica, requests, inCopyOrder } = init;
  const { voters } = replica.config;
  const others = inCopyOrder(otherMembersOnline(init), size);
  const request = { refs: [{ cid, tree: false }], holders: [context.self], urgent: false };
  const keepers = yield* copyToAny(requests, request, others, Math.max(COPIES, voters.length) - 1);
  const copies = 1 + keepers.length;
  if (copies >= COPIES || (others.length === 0 && voters.length === 1)) return undefined;
  return new Error(
    `no node besides ${context.nameOf(context.self)} could store a copy. Check that the other nodes are online and have space within their --blob-quota`,
  );
}
