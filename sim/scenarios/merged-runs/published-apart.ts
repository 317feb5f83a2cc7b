/**
 * One side of a partition completes two modules of a run, while the other side cancels its copy of
 * the run.
 */
import { chain, merge, pairOf, partition, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

export const publishedApart: Scenario = {
  name: 'published-apart',
  description: 'modules that succeeded on one side of a partition are not recorded as cancelled',
  proof: { mutants: ['foreign-success-dropped'], invariants: ['S48'] },
  scenery: TWO_NODES,
  play(scene) {
    const [, second] = pairOf(scene);
    const key = scene.submit(chain(2000, 100, 50_000));
    partition(scene, second);
    send(scene, second, { type: 'cancel', run: scene.runOf(key, second)!.number, reason: '' });
    merge(scene);
    scene.cluster.checkers.merges.finish(scene.replica(scene.leader).state);
    scene.demand('S44', scene.runOf(key)?.phase === 'cancelled', 'the cancel was lost');
  },
};
