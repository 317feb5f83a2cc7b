/** Runs expire early on each side of a partition, as they would under a wrong clock. */
import { scheduledRun } from '../../../workload/triggering.ts';
import { chain, expire, merge, pairOf, partition, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';

export const expiredApart: Scenario = {
  name: 'expired-apart',
  description: 'a run that expires early on one side stays on the other, and repeats no effect',
  proof: { mutants: ['expiry-deletes-copies'], invariants: ['S103'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const [here, there] = [10, 10].map((ms) => scene.submit(chain(ms), { node: first }));
    scene.run(1000);
    const effect = scheduledRun(10).modules.find(({ effectful }) => effectful)!;
    const paid = scene.submit([...chain(3000), { ...effect, needs: [0] }], { node: first });
    partition(scene, second);
    scene.until('the effect to run', () => scene.runOf(paid, first)?.phase === 'succeeded');
    expire(scene, first, here!);
    expire(scene, first, paid);
    expire(scene, second, there!);
    merge(scene);
    const phases = [here!, there!, paid].map((key) => scene.runOf(key, scene.leader)?.phase).join();
    scene.demand(
      'S103',
      phases === 'succeeded,succeeded,cancelled',
      `the runs after the merge are: ${phases}`,
    );
  },
};
