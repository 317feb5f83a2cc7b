/**
 * During a partition, a run of a concurrency group starts on the old leader. A later run of the
 * same group waits on the other node.
 */
import { chain, merge, pairOf, partition, release, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

export const groupApart: Scenario = {
  name: 'group-apart',
  description:
    'after a merge, a run waits for an older run of its concurrency group from the other side',
  proof: { mutants: ['imported-run-goes-last'], invariants: ['S49'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    scene.submit(chain(10));
    partition(scene, second);
    const older = release(scene, first, chain(10, 20_000, 10));
    const newer = release(scene, second, chain(10, 10, 10));
    merge(scene);
    scene.demandSuccess(newer, 30_000);
    const lastEnd = Math.max(...scene.executionsOf(older).map(({ endedAt }) => endedAt));
    scene.demand('S49', scene.runOf(older)?.phase === 'succeeded', 'the older run did not succeed');
    scene.demand(
      'S49',
      scene.executionsOf(newer)[0]!.startedAt >= lastEnd,
      'two runs of one concurrency group overlapped',
    );
  },
};
