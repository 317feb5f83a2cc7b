/** A merge is cut off while its target still has a session of the source's leader from before the split. */
import type { Scenario } from '../scenario.ts';
import { interruptMerge, startEffectAlone, withHistory } from './effect-alone.ts';

export const staleSessionMidMerge: Scenario = {
  name: 'stale-session-mid-merge',
  description: 'an effect of an interrupted merge waits for its node, whose old session was open',
  proof: { mutants: ['merge-trusts-stale-session'], invariants: ['S20'] },
  scenery: { nodes: 3, takeover: 'two' },
  play(scene) {
    const [first, second, laptop] = withHistory(scene);
    // Only a leader ends sessions, so the laptop's stays open while the others have none.
    for (const node of [first, second]) scene.isolate(node);
    const effect = startEffectAlone(scene, laptop);
    scene.healAll();
    scene.isolate(laptop);
    scene.newLeader([first, second]);
    scene.healAll();
    interruptMerge(scene, effect, laptop, first);
  },
};
