/** A merge reaches a leader that has just woken, and is then cut off. */
import type { Scenario } from '../scenario.ts';
import { interruptMerge, startEffectAlone, withHistory } from './effect-alone.ts';

export const wakeMidMerge: Scenario = {
  name: 'wake-mid-merge',
  description:
    'an effect of an interrupted merge waits for its node, although the target has slept',
  proof: { mutants: ['merge-trusts-stale-session'], invariants: ['S20'] },
  scenery: { nodes: 3, takeover: 'two' },
  play(scene) {
    const [first, second, laptop] = withHistory(scene);
    for (const node of [first, second]) scene.cluster.suspendNode(node);
    for (const node of [first, second]) scene.isolate(node);
    const effect = startEffectAlone(scene, laptop);
    scene.healAll();
    for (const node of [first, second]) scene.cluster.resumeNode(node);
    interruptMerge(scene, effect, laptop, first);
  },
};
