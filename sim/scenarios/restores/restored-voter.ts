/** One of three voters is restored, and elects a voter that has missed the newest runs. */
import type { SimNode } from '../../sim-node.ts';
import { putBack } from '../../faults/restores.ts';
import type { Scenario } from '../scenario.ts';
import { demandReconciled, imageAndMoveOn, runOn } from './script.ts';

export const restoredVoter: Scenario = {
  name: 'restored-voter',
  description:
    'committed runs survive when a restored voter helps to elect a leader that lacks them',
  proof: { argument: 'It requires the runs that only the former leader still has.' },
  scenery: { nodes: 3, takeover: 'two' },
  play(scene) {
    const leader = scene.newLeader();
    const [restored, behind] = scene.others(leader) as [SimNode, SimNode];
    const story = imageAndMoveOn(scene, restored, () => scene.isolate(behind));
    scene.crash(leader, 'power');
    putBack(scene.cluster, story.image);
    scene.heal(behind, restored);
    scene.boot(restored);
    runOn(scene, behind);
    demandReconciled(scene, story);
  },
};
