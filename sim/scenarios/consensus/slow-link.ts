/**
 * A burst of large submits crosses links of 8 Mbit/s. Entries in flight delay the leader's
 * heartbeats. If the leader could have megabytes in flight, the followers would time out and elect
 * a new leader, which would suffer the same fate. The replication window therefore adapts to the
 * followers' replies.
 */
import { bigRun } from '../big-run.ts';
import type { Scenario } from '../scenario.ts';

/** Number of runs in the burst, about 180 KB each. */
const RUNS = 15;

export const slowLink: Scenario = {
  name: 'slow-link',
  description: 'a burst of several megabytes over slow links causes no election',
  proof: { mutants: ['window-unbounded'], invariants: ['L10', 'L2', 'S26'] },
  scenery: { nodes: 3, network: { bytesPerMs: 1000 } },
  play(scene) {
    const workload = scene.idle();
    const leader = scene.newLeader();
    scene.cluster.checkers.stability.demand('L10', 'only the links are slow', scene.cluster.nodes);
    const keys = Array.from({ length: RUNS }, () => scene.submit(bigRun(), { node: leader }));
    scene.demandWithin(
      'L2',
      30_000,
      () => keys.every((key) => scene.runOf(key, leader)?.phase === 'succeeded'),
      'large runs did not finish over slow links',
    );
    scene.cluster.checkers.stability.release();
    scene.demandAllIsWell(workload);
  },
};
