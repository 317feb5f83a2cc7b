/** Runs that stream lose workers and leaders. */
import { SimNode } from '../../sim-node.ts';
import type { Scenario } from '../scenario.ts';
import { DISK_BYTES, limitDisks, playBatch, playLibrary, type Fault } from './play.ts';

export const streamKills: Scenario = {
  name: 'stream-kills',
  description:
    'a batch and a library that exceed all disks survive the loss of workers and leaders',
  proof: {
    mutants: ['undelivered-inputs-spent', 'unpublished-results-spent'],
    invariants: ['S32'],
  },
  scenery: { nodes: 3, slots: 2 },
  play(scene) {
    limitDisks(scene, DISK_BYTES);
    const kill =
      (choose: () => SimNode, downMs: number): Fault[1] =>
      () => {
        const node = choose();
        scene.crash(node, 'power');
        return [downMs, () => scene.boot(node)];
      };
    const faults: Fault[] = [
      [15, kill(() => scene.others(scene.newLeader())[0]!, 5000)],
      [35, kill(() => scene.newLeader(), 20_000)],
      [55, kill(() => scene.newLeader(), 1000)],
    ];
    playBatch(scene, scene.newLeader(), faults);
    playLibrary(scene, faults);
  },
};
