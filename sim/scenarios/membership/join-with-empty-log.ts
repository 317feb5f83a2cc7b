/**
 * The merge target dies while the joining node's new log is still empty. The joining node must
 * still continue all runs, just as if it had received the new log.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';
import { demandReleased, twoClusters } from '../two-clusters.ts';

export const joinWithEmptyLog: Scenario = {
  name: 'join-with-empty-log',
  description: "the merge target dies while the joining node's new log is still empty",
  proof: { mutants: ['previous-log-released-early'], invariants: ['S37'] },
  scenery: { nodes: 2, absent: 1, takeover: 'two' },
  play(scene) {
    const { senior, junior } = twoClusters(scene);
    const joiner = junior.leader;
    const key = scene.submit(modulesOf(8, { kind: 'ok', durationMs: 5000 }), { node: joiner });
    scene.run(100);
    const target = scene.replica(senior.leader).cell;
    scene.healAll();
    scene.until(
      'the joining node to create its new log',
      () => joiner.replica?.cell === target,
      20_000,
      0.2,
    );
    scene.isolate(joiner);
    scene.crash(senior.leader, 'power');
    scene.demandTakeover(joiner);
    scene.demandSuccess(key, 60_000);
    demandReleased(scene, 1000);
  },
};
