/**
 * A merge target removes the node that it has imported while its log is on the way, and is then
 * restored. That node continues from its previous log, which lacks the target's newer runs.
 */
import { putBack, takeImage } from '../../faults/restores.ts';
import { pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandReconciled, runOn } from './script.ts';

export const restoredWhileJoining: Scenario = {
  name: 'restored-while-joining',
  description: 'a joining node keeps its own runs, but not its copy of a restored target',
  proof: { mutants: ['previous-log-wiped'], invariants: ['S37'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    runOn(scene, first);
    const image = takeImage(second);
    partition(scene, second);
    const own = runOn(scene, first);
    const copied = runOn(scene, second);
    scene.healAll();
    const target = scene.replica(second);
    const { host } = first.runtime!;
    scene.until('the merge source is added', () => host.cell === target.cell, 30_000, 0.1);
    // A leader does this when the node is about to sleep.
    second.incarnation!.process.run(() => target.changeConfig(target.config.voters, [], []));
    const hasCopy = (): boolean => host.replica?.raft.configIndex === target.raft.configIndex;
    scene.until('the merge source has the log', hasCopy, 1000, 0.1);
    scene.isolate(first);
    scene.run(1500);
    scene.demand('script', !host.isMember, 'the merge source is a member');
    putBack(scene.cluster, image);
    demandReconciled(scene);
    scene.demand('S221', scene.runOf(own)?.phase === 'succeeded', 'a run of the source is lost');
    const isExcused = scene.cluster.exemptions['S221/joining-copy'] !== undefined;
    const isLost = scene.runOf(copied) === undefined;
    scene.demand('script', isLost && isExcused, 'the limit no longer applies to this story');
  },
};
