/**
 * Two requests are each submitted on both sides of a partition, and are still running at the merge.
 * A user has cancelled one run of the second request.
 */
import { chain, merge, pairOf, partition, send, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';

export const duplicateHeld: Scenario = {
  name: 'duplicate-held',
  description: 'of two live duplicates only one continues, and a cancel of one applies to both',
  proof: { mutants: ['duplicate-not-held'], invariants: ['S106'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    scene.submit(chain(10));
    partition(scene, second);
    for (const node of [first, second])
      for (const key of ['held', 'unwanted']) scene.submit(chain(30_000, 5000), { node, key });
    scene.run(500);
    send(scene, first, {
      type: 'cancel',
      run: scene.replica(first).state.requests.get('unwanted')!.run,
      reason: '',
    });
    merge(scene);
    const phases = (key: string): string =>
      [...scene.replica(scene.leader).state.runs.values()]
        .flatMap(({ requestKey, phase }) => (requestKey === key ? [phase] : []))
        .sort()
        .join();
    scene.demand(
      'S102',
      phases('unwanted') === 'cancelled,cancelled',
      'a cancel missed a duplicate',
    );
    scene.demand(
      'S107',
      phases('held') === 'running,running',
      'a duplicate was cancelled too early',
    );
    scene.demandWithin(
      'L2',
      60_000,
      () => phases('held') === 'cancelled,succeeded',
      () => `the duplicates are ${phases('held')}`,
    );
  },
};
