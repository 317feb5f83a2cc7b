/** Once three nodes vote, the former only voter can be replaced, so its endless lease must end. */
import type { Scenario } from '../scenario.ts';
import { fillWithEffects, pauseFor } from './script.ts';

export const stallAfterGrowth: Scenario = {
  name: 'stall-after-growth',
  description:
    'the only voter hangs just as two more nodes get a vote, and kills its modules in time',
  proof: { mutants: ['sole-voter-lease-kept'], invariants: ['S20'] },
  scenery: { nodes: 3, absent: 2, slots: 1 },
  play(scene) {
    const first = scene.leader;
    const key = fillWithEffects(scene, 60_000);
    scene.bootAll();
    const hasVoters = (): boolean => {
      const { voters, outgoing } = scene.others(first)[0]!.replica?.config ?? {};
      return voters?.length === 3 && outgoing?.length === 0;
    };
    scene.until('three voters', hasVoters, 20_000, 0.5);
    pauseFor(scene, first, 12_000);
    scene.demand('L3', scene.executionsOf(key).length === 2, 'no other node took the module over');
    scene.demandSuccess(key, 90_000);
  },
};
