/**
 * Detects when a cluster has formed, which is the starting point of seeds, scenarios and drills.
 */
import { targetVoters } from '../../src/core/raft/autopilot.ts';
import type { Cluster } from '../cluster.ts';
import type { SimNode } from '../sim-node.ts';

/** Time allowed for all nodes to form one cell without faults. */
export const FORMATION_MS = 30_000;

/** Counts the nodes that determine the number of voters. Roaming nodes do not. */
export function countStationary(nodes: readonly SimNode[]): number {
  return nodes.filter(({ capabilities }) => capabilities.roaming !== true).length;
}

/**
 * Whether these nodes all work for one cell, which has its target number of voters and no pending
 * membership change.
 */
export function isFormed(cluster: Cluster, nodes: readonly SimNode[]): boolean {
  const replica = cluster.leader(nodes)?.replica;
  if (
    replica === undefined ||
    replica.raft.config.voters.length !== targetVoters(countStationary(nodes)) ||
    replica.raft.configChangePending
  )
    return false;
  return nodes.every(
    ({ runtime }) => runtime?.cell === replica.cell && runtime.worker.sessionId !== 0,
  );
}
