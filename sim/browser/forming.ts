/**
 * Boots the simulated nodes and waits for them to form a cluster, before the user-visible clock
 * starts.
 */
import { timingProfiles } from '../../src/options/timing.ts';
import type { Cluster } from '../cluster.ts';
import { FORMATION_MS, isFormed } from '../runner/formation.ts';
import type { SimNode } from '../sim-node.ts';
import type { Story } from './story.ts';

/** A node that finds no peer for this long bootstraps a cluster and becomes its leader. */
const ALONE_MS = timingProfiles.default.seekMs + 500;
/** Time for the nodes to settle before the first action. */
const SETTLE_MS = 1000;

/** @throws Error if the nodes do not form a cluster in time. */
export function form(cluster: Cluster, { first = [], away = [] }: Story): void {
  const present = cluster.nodes.filter(({ index }) => !away.includes(index));
  const voters = first.map((at) => cluster.nodes[at]!);
  if (voters.length > 0) {
    boot(cluster, voters.slice(0, 1));
    cluster.run(ALONE_MS);
    join(cluster, voters);
  }
  join(cluster, present);
  cluster.run(SETTLE_MS);
}

function join(cluster: Cluster, nodes: readonly SimNode[]): void {
  boot(cluster, nodes);
  if (cluster.runUntil(() => isFormed(cluster, nodes), FORMATION_MS, 50)) return;
  throw new Error(
    `the simulated nodes did not form a cluster within ${FORMATION_MS / 1000} s${cluster.violation === undefined ? '' : `: ${cluster.violation.message}`}`,
  );
}

function boot(cluster: Cluster, nodes: readonly SimNode[]): void {
  for (const node of nodes) if (node.incarnation === undefined) cluster.bootNode(node);
}
