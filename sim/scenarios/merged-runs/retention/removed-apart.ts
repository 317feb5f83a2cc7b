/** Users delete runs on both sides of a partition, while the other side still has copies. */
import { scheduledRun } from '../../../workload/triggering.ts';
import { chain, merge, pairOf, partition, send, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';

export const removedApart: Scenario = {
  name: 'removed-apart',
  description:
    'a run that either side deletes stays deleted, and its success still ends a duplicate',
  proof: { mutants: ['removed-run-stays'], invariants: ['S103'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const [here, there, running] = [10, 10, 200_000].map((ms) =>
      scene.submit(chain(ms), { node: first }),
    );
    scene.run(1000);
    partition(scene, second);
    const { modules } = scheduledRun(10);
    const duplicate = scene.submit([...modules], { node: first });
    scene.run(8000);
    send(scene, first, { type: 'cancel', run: scene.runOf(running!, first)!.number, reason: '' });
    for (const key of [here!, there!, running!, duplicate]) {
      const node = key === there ? second : first;
      send(scene, node, { type: 'removeRun', run: scene.runOf(key, node)!.number });
    }
    scene.submit([...scheduledRun(60_000).modules], { node: second, key: duplicate });
    scene.run(500);
    merge(scene);
    const { runs } = scene.replica(scene.leader).state;
    const phases = Array.from(runs.values(), ({ phase }) => phase).join();
    scene.demand('S103', phases === 'cancelled', `the runs after the merge are: ${phases}`);
  },
};
