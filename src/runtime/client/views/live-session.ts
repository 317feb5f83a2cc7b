/** Decides from a node's session whether it is online, because its beacons may get lost. */
import type { KnownNode } from '../../cluster/beacons.ts';
import type { NodeRuntime } from '../../node-runtime.ts';

/**
 * Whether the node is in contact with the leader. A session outlasts a crash by up to the fence
 * timeout, and only the leader sees the keepalives, so other nodes also need a sign of life.
 */
export function hasLiveSession(runtime: NodeRuntime, known: KnownNode): boolean {
  const { context, host, current, beacons, leaderReport, cell } = runtime;
  const { node } = known.beacon;
  if (host.leader !== undefined) {
    const session = host.leader.sessions.ofNode(node);
    if (session === undefined || session.downSince !== undefined) return false;
    return context.now() - session.lastHeardAt <= context.timing.sessionTtlMs;
  }
  const showsLife = context.isConnected(node) || (known.isIndirect && beacons.isFresh(known));
  if (!showsLife || !runtime.hasQuorum) return false;
  if (current !== undefined) return current.state.sessionOfNode.has(node);
  const offline = leaderReport.offline(cell);
  return known.beacon.cell?.id === cell && offline?.every(({ nodeId }) => nodeId !== node) === true;
}
