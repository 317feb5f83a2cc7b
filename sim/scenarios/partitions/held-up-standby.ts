/**
 * The standby in a cluster of two nodes is paused, for example by a blocking function or a laptop
 * suspend. When it resumes, it must not conclude that the leader has failed.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const heldUpStandby: Scenario = {
  name: 'held-up-standby',
  description: 'the standby of two nodes is paused for 20 s and does not take over',
  proof: { mutants: ['held-up-goes-on'], invariants: ['L5'] },
  scenery: { nodes: 2, takeover: 'two' },
  play(scene) {
    const first = scene.newLeader();
    const [second] = scene.others(first);
    const key = scene.submit(modulesOf(1, { kind: 'ok', durationMs: 5000 }), { node: first });
    scene.run(3000);
    const before = first.runtime?.cell;
    // Partition the standby so that its timers fire before any network message reaches it.
    scene.isolate(second!);
    scene.run(10);
    scene.cluster.pauseNode(second!);
    scene.run(20_000);
    scene.cluster.resumeNode(second!);
    scene.run(500);
    scene.healAll();
    scene.run(5000);
    scene.demand(
      'L5',
      first.runtime?.cell === before,
      'the standby took over although the leader was healthy',
    );
    scene.demandSuccess(key, 60_000);
  },
};
