/** Builds the warning that lists the nodes that may not receive a write until a partition heals. */
import type { NodeId } from '../../core/lib/ids.ts';
import { commaList } from '../../core/text/list.ts';
import type { ClusterStatus, NodeView, PartitionWarning } from '../api.ts';
import type { NodeRuntime } from '../node-runtime.ts';

/** The maximum number of names in the message. The warning's `nodes` list is complete. */
const NAMES_SHOWN_MAX = 10;

export function partitionWarning(
  runtime: NodeRuntime,
  status: ClusterStatus,
  views: readonly NodeView[],
): PartitionWarning | undefined {
  const names = new Map<NodeId, string>();
  for (const { nodeId, name } of status.apart?.nodes ?? []) names.set(nodeId, name);
  const members = new Set([...status.voters, ...status.standbys].map(({ nodeId }) => nodeId));
  for (const view of views) {
    if (view.self || runtime.beacons.node(view.nodeId) !== undefined) members.delete(view.nodeId);
    if (!view.asleep && mayContinueAlone(runtime, view)) names.set(view.nodeId, view.name);
  }
  // Some members have no beacon, because this node started during the partition and never received
  // one. Take their names from the log.
  for (const nodeId of members)
    if (runtime.host.isMember && !runtime.context.isConnected(nodeId))
      names.set(nodeId, runtime.replica?.state.nodeNames.get(nodeId) ?? nodeId.slice(-8));
  if (names.size === 0) return undefined;
  const nodes = Array.from(names, ([nodeId, name]) => ({ nodeId, name }));
  return { nodes, message: messageOf([...names.values()]) };
}

/**
 * Whether the node may be running work on the other side of a partition. Any node that can vote
 * qualifies, because an unreachable member keeps its log even after the leader replaces it.
 */
function mayContinueAlone(runtime: NodeRuntime, { nodeId, state, lastSeenMs }: NodeView): boolean {
  const { beacons, context, host } = runtime;
  const beacon = beacons.node(nodeId)?.beacon;
  if (beacon === undefined || beacon.stopping || !beacon.votes || beacon.cell === null)
    return false;
  // A node that performed a takeover stays in a separate cell until the merge, even if it is
  // reachable again.
  const { id, former = [] } = beacon.cell;
  if (id !== runtime.cell && former.some((cell) => cell.id === runtime.cell)) return true;
  if (state !== 'draining') return state !== 'alive';
  // A draining node is never shown as `suspect`, so check its last beacon and its connection
  // directly.
  return lastSeenMs > beacons.silentMs || (host.isMember && !context.isConnected(nodeId));
}

function messageOf(names: readonly string[]): string {
  const list = commaList(names, NAMES_SHOWN_MAX);
  const subject = names.length === 1 ? `Node ${list} is` : `Nodes ${list} are`;
  return (
    `${subject} on the other side of a partition or offline, and may still run work without ` +
    'knowing of this change. After the merge, the change applies to whatever has not yet run.'
  );
}
