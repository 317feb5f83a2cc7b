/**
 * The queue and a run are paused and a node is drained. One side of a partition then undoes all
 * three.
 */
import { flagWriteId } from '../../checkers/tables.ts';
import type { SimNode } from '../../sim-node.ts';
import { chain, merge, pairOf, partition, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

export const resumeApart: Scenario = {
  name: 'resume-apart',
  description:
    'a resume and an undrain on one side of a partition are still in force after the merge',
  proof: { mutants: ['tombstones-dropped'], invariants: ['S47'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const key = scene.submit(chain(50_000, 10));
    scene.run(100);
    const { number: run, runId } = scene.runOf(key)!;
    const setAll = (node: SimNode, on: boolean): void => {
      const reason = '';
      send(scene, node, { type: 'pauseQueue', on, reason, write: flagWriteId(1, on, 'queue') });
      const drain = flagWriteId(2, on, `node ${second.id}`);
      send(scene, node, { type: 'drain', node: second.id, on, write: drain });
      const write = flagWriteId(3, on, `run ${runId}`);
      send(scene, node, { type: 'pauseRun', run, on, reason, write });
    };
    setAll(first, true);
    partition(scene, second);
    setAll(first, false);
    merge(scene);
    scene.cluster.checkers.tables.finish(scene.replica(scene.leader).state);
    scene.demandSuccess(key, 60_000);
  },
};
