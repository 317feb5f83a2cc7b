/** How the machines of a story become a cluster, before its time begins. */
import { timingProfiles } from '../../src/options/timing.ts';
import type { Cluster } from '../cluster.ts';
import { FORMATION_MS, isFormed } from '../runner/formation.ts';
import type { SimNode } from '../sim-node.ts';
import type { Story } from './story.ts';

/** Whoever has heard of no other node for so long founds a cluster, and leads it. */
const ALONE_MS = timingProfiles.default.seekMs + 500;
/** For nodes to settle before anything is done to them. */
const SETTLE_MS = 1000;

/** @throws Error when the nodes do not find each other. */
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
    `the simulated nodes did not find each other within ${FORMATION_MS / 1000} s${cluster.violation === undefined ? '' : `: ${cluster.violation.message}`}`,
  );
}

function boot(cluster: Cluster, nodes: readonly SimNode[]): void {
  for (const node of nodes) if (node.incarnation === undefined) cluster.bootNode(node);
}
