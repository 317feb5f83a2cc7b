/**
 * During a partition of two nodes, one person approves on the standby and another rejects on the
 * old leader. Only the old leader may take an answer, and its rejection survives the merge.
 */
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import { answer, gatedRelease } from './long-approval.ts';
import type { Scenario } from '../scenario.ts';
import { isRejected } from '../../../src/core/cell/state/accessors.ts';

export const rejectedApart: Scenario = {
  name: 'rejected-apart',
  description: 'only one side of a partition takes an answer, and its rejection survives the merge',
  proof: { mutants: ['answer-taken-apart'], invariants: ['S77'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const key = scene.submit(gatedRelease(), { node: first });
    scene.run(1000);
    partition(scene, second);
    answer(scene, key, 'approve', second);
    answer(scene, key, 'reject', first);
    merge(scene);
    const { phase, modules } = scene.runOf(key)!;
    scene.demand('S78', phase === 'failed' && isRejected(modules[1]!), `the run is ${phase}`);
    scene.demand('S78', scene.executionsOf(key).length === 1, 'the deployment ran');
  },
};
