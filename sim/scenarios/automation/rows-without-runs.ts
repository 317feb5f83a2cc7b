/** A new cluster that has never had a run, but whose queue is paused, meets an older cluster. */
import { flagWriteId } from '../../checkers/tables.ts';
import { chain, merge, pairOf, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

export const rowsWithoutRuns: Scenario = {
  name: 'rows-without-runs',
  description: 'a cell that has table rows but no runs is merged, not wiped',
  proof: { mutants: ['rows-do-not-establish'], invariants: ['S47'] },
  scenery: { ...TWO_NODES, absent: 1 },
  play(scene) {
    const [first, second] = pairOf(scene);
    scene.submit(chain(10), { node: first });
    scene.isolate(second);
    scene.boot(second);
    const write = flagWriteId(1, true, 'queue');
    send(scene, scene.newLeader([second]), { type: 'pauseQueue', on: true, reason: '', write });
    merge(scene);
    scene.cluster.checkers.tables.finish(scene.replica(scene.leader).state);
    scene.run(1);
  },
};
