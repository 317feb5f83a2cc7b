/**
 * During a rolling upgrade only some members use PreVote and CheckQuorum, which deadlocked the
 * cluster in etcd-io/etcd#8501. At each step, one node is partitioned until its term has increased
 * and is then reconnected.
 */
import type { SimNode } from '../../sim-node.ts';
import type { Scenario } from '../scenario.ts';

/** Mutants that make a node behave like the old version. */
const OLD: ReadonlySet<string> = new Set(['no-prevote', 'no-check-quorum']);

export const mixedSettings: Scenario = {
  name: 'mixed-settings',
  description:
    'a rolling upgrade from a version without PreVote and CheckQuorum does not deadlock the cluster',
  proof: { mutants: ['vote-without-log-check'], invariants: ['S3'] },
  scenery: { nodes: 3 },
  play(scene) {
    const workload = scene.clients();
    const restart = (node: SimNode, mutants: ReadonlySet<string> | undefined): void => {
      scene.crash(node);
      node.mutants = mutants;
      scene.boot(node);
      scene.newLeader();
      scene.run(500);
    };
    for (const node of scene.cluster.nodes) restart(node, OLD);
    for (const [at, node] of scene.cluster.nodes.entries()) {
      const away = scene.cluster.nodes[(at + 1) % 3]!;
      scene.isolate(away);
      scene.run(4000);
      scene.crash(node);
      node.mutants = undefined;
      scene.boot(node);
      scene.healAll();
      scene.run(3500);
      scene.demandLeader(scene.cluster.nodes);
    }
    scene.demandAllIsWell(workload);
  },
};
