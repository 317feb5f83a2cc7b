/**
 * Within one second and under load, one node is partitioned, it and two others are killed, and a
 * fourth is asked to leave. In nats-io/nats-server#7545 this lost acknowledged messages. Two nodes
 * are not a quorum, so nothing may be committed and no member removed until the killed nodes
 * return. Then the fourth node may leave.
 */
import type { Scenario } from '../scenario.ts';

export const partitionKillRemove: Scenario = {
  name: 'partition-kill-remove',
  description: 'a partition, three kills and a removal in quick succession while clients write',
  proof: { mutants: ['leader-counts-unsynced'], invariants: ['S5'] },
  scenery: { nodes: 5, diskMeanMs: 2 },
  play(scene) {
    const workload = scene.clients();
    const [a, b, c, d, e] = scene.five();
    const { cell } = scene.replica(d);
    scene.isolate(a);
    scene.pause(300);
    for (const node of [a, b, c]) scene.crash(node, 'power');
    const left = scene.leave(d);
    scene.run(50);
    const committed = (): number => scene.cluster.checkers.logs.history(cell).commitIndex;
    const before = committed();
    scene.demandNever(
      'S5',
      3000,
      () => committed() > before,
      'two of five voters committed an entry',
    );
    scene.demand(
      'S9',
      scene.replica(e).config.voters.length === 5,
      'two of five voters changed the configuration',
    );
    scene.healAll();
    scene.bootAll([a, b, c]);
    scene.demandWithin(
      'L4',
      15_000,
      () => left() && scene.cluster.leader()?.replica?.config.voters.length === 3,
      'the leaving node is still a voter or has not exited',
    );
    scene.demandAllIsWell(workload, new Map([[d, 'dead']]));
  },
};
