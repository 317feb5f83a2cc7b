/** Runs that stream continue on both sides of a partition, and merge. */
import { pairOf, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { DISK_BYTES, limitDisks, playBatch, playLibrary, type Fault } from './play.ts';

export const streamApart: Scenario = {
  name: 'stream-apart',
  description: 'a batch and a library that exceed both disks survive partitions and their merges',
  proof: { mutants: ['unpublished-results-spent'], invariants: ['S32'] },
  scenery: { ...TWO_NODES, slots: 2 },
  play(scene) {
    limitDisks(scene, DISK_BYTES);
    const split =
      (apartMs: number): Fault[1] =>
      () => {
        scene.isolate(scene.cluster.nodes[0]!);
        return [apartMs, () => scene.healAll()];
      };
    const faults: Fault[] = [
      [20, split(25_000)],
      [45, split(90_000)],
    ];
    playBatch(
      scene,
      pairOf(scene)[Number(scene.cluster.random.fork('client').chance(0.5))]!,
      faults,
    );
    playLibrary(scene, faults);
  },
};
