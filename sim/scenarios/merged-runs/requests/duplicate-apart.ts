/**
 * Two requests are each submitted on both sides of a partition. The first request runs on both
 * sides. The second runs on one side and stays queued on the other.
 */
import { chain, merge, pairOf, partition, release, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';

export const duplicateApart: Scenario = {
  name: 'duplicate-apart',
  description:
    'duplicate runs share their idempotency keys, and a live one yields to one that succeeded',
  proof: { mutants: ['live-duplicate-continues'], invariants: ['S21'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    scene.submit(chain(10));
    partition(scene, second);
    for (const node of [first, second]) {
      scene.submit(chain(10, 10), { node, key: 'both' });
      release(scene, node, chain(10), 'waits');
    }
    merge(scene);
    const { runs, requests } = scene.replica(scene.leader).state;
    const answer = runs.get(requests.get('waits')!.run);
    scene.demand(
      'S50',
      answer?.phase === 'succeeded',
      'the request key resolves to the cancelled duplicate',
    );
    scene.demand(
      'S50',
      scene.executionsOf('waits').length === 0,
      'the cancelled duplicate was executed',
    );
  },
};
