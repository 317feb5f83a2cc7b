/** Decides whether a node has arrived in the cluster that invited it. */

export const OWN_INVITATION_ADVICE =
  'To join another cluster, run `skein invite` on one of its hosts.';

/** The parts of a node's status that matter here. The library and the HTTP API both have them. */
interface Status {
  readonly node: { readonly phase: string };
  readonly quorum: boolean;
  readonly merges?: readonly unknown[];
}

interface ListedNode {
  readonly nodeId: string;
  readonly state: string;
  readonly onlineSince?: unknown;
}

/** @param inviters The IDs of the nodes that responded at the invitation's addresses. */
export function hasJoined(
  { node, quorum, merges = [] }: Status,
  nodes: readonly ListedNode[],
  inviters: readonly string[],
): boolean {
  if (!quorum || merges.length > 0) return false;
  const seen = nodes.filter(({ nodeId, state }) => inviters.includes(nodeId) && state !== 'dead');
  // The list includes nodes of a cell that has yet to merge, but those have no session in this log.
  if (node.phase === 'member') return seen.some(({ onlineSince }) => onlineSince !== undefined);
  return node.phase === 'worker' && seen.length > 0;
}
