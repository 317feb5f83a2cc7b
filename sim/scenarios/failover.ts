/**
 * Measures the time until the next claim after the leader fails (T1), and the duration of a
 * leadership transfer.
 */
import type { CrashKind } from '../cluster.ts';
import { busyWorkload, leaderOf, steadyCluster, type SteadyInit } from './steady.ts';

/** Returns the virtual ms from the leader's failure to the next committed claim. */
export function failoverMs(init: SteadyInit, how: CrashKind | 'pause'): number {
  const cluster = steadyCluster(init);
  busyWorkload(cluster);
  const leader = leaderOf(cluster);
  const { claims } = cluster.checkers;
  const before = cluster.kernel.now;
  if (how === 'pause') cluster.pauseNode(leader);
  else cluster.crashNode(leader, how);
  const count = claims.claims;
  if (!cluster.runUntil(() => claims.claims > count, 30_000, 1))
    throw new Error(
      `no claim after the failover: ${cluster.violation?.message ?? 'timed out after 30 s'}`,
    );
  return cluster.kernel.now - before;
}

/** Returns the virtual ms from requesting a leadership transfer to the new leader's election. */
export function transferMs(init: SteadyInit, busy: boolean): { readonly electedMs: number } {
  const cluster = steadyCluster(init);
  if (busy) busyWorkload(cluster);
  const leader = leaderOf(cluster);
  const target = leader.replica?.config.voters.find((member) => member !== leader.replica?.self);
  const next = cluster.nodes.find((node) => node.replica?.self === target);
  if (target === undefined || next === undefined)
    throw new Error('there is no other voter to transfer leadership to');
  const before = cluster.kernel.now;
  leader.incarnation?.process.run(() => leader.replica?.transfer(target));
  if (!cluster.runUntil(() => next.replica?.raft.role === 'leader', 5000, 0.1))
    throw new Error(
      `the leadership transfer failed: ${cluster.violation?.message ?? 'timed out after 5 s'}`,
    );
  return { electedMs: cluster.kernel.now - before };
}
