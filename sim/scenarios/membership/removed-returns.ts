/**
 * A removed node is wiped and rejoins under its old node ID. It receives the log from the start,
 * and is partitioned halfway through. The log's first configuration names this node as the only
 * voter. In databendlabs/openraft#2002 and redisraft#2 such a node formed its own quorum. In Skein
 * a node with a new disk is a new member, so the old configurations do not name it.
 */
import { bigRun } from '../big-run.ts';
import { wipe } from '../disks.ts';
import type { Scenario } from '../scenario.ts';

export const removedReturns: Scenario = {
  name: 'removed-returns',
  description:
    'the first node leaves, is wiped, rejoins, and replays a configuration in which it was the only voter',
  proof: { mutants: ['nonvoter-campaigns'], invariants: ['S10'] },
  scenery: { nodes: 5 },
  play(scene) {
    const workload = scene.clients();
    const genesis = scene.replica(scene.newLeader()).raft.entry(1)?.config?.voters[0];
    const founder = scene.nodeOf(genesis!);
    // Make the log after the first configurations larger than one message.
    for (let i = 0; i < 12; i += 1) scene.submit(bigRun());
    scene.run(1000);
    const left = scene.leave(founder);
    scene.demandWithin('L4', 15_000, left, `${founder.name} was not able to leave`);
    scene.newLeader();
    wipe(scene, founder);
    scene.boot(founder);
    scene.until(
      'the first log entries to arrive',
      () => (founder.replica?.raft.lastIndex ?? 0) > 1,
      20_000,
      0.05,
    );
    scene.isolate(founder);
    const { raft } = scene.replica(founder);
    scene.demand(
      'S10',
      !raft.config.removed.includes(genesis!),
      'scenario setup failed: the log already contains the removal',
    );
    scene.demandNever(
      'S10',
      6000,
      () => scene.replica(founder).raft.role !== 'follower',
      `${founder.name} campaigned based on configurations that name its former disk`,
    );
    scene.healAll();
    scene.run(5000);
    scene.demandAllIsWell(workload);
  },
};
