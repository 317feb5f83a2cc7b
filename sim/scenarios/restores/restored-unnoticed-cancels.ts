/** The nodes do not compare terms at first, and the image lacks a cancel but no run. */
import { putBack, takeImage } from '../../faults/restores.ts';
import { chain, pairOf, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandReconciled, compareTerms } from './script.ts';

export const restoredUnnoticedCancels: Scenario = {
  name: 'restored-unnoticed-cancels',
  description: 'both sides keep their cancels when a restored leader cannot notice the restore',
  proof: { argument: 'It requires a cancel from each of the two histories afterwards.' },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const keys = [scene.submit(chain(500_000)), scene.submit(chain(500_000))];
    const cancel = (key: string): void =>
      send(scene, first, {
        type: 'cancel',
        run: scene.runOf(key, first)!.number,
        reason: 'unwanted',
      });
    scene.run(500);
    const image = takeImage(first);
    cancel(keys[0]!);
    // The new sessions make this history longer than the other will be.
    for (let restarts = 0; restarts < 5; restarts += 1) {
      scene.crash(second);
      scene.boot(second);
      scene.run(1500);
    }
    scene.blackout();
    compareTerms(scene, false);
    putBack(scene.cluster, image);
    scene.boot(first);
    scene.run(500);
    cancel(keys[1]!);
    scene.boot(second);
    scene.run(20_000);
    scene.crash(first);
    compareTerms(scene, true);
    demandReconciled(scene);
    const phases = keys.map((key) => scene.runOf(key)?.phase).join();
    scene.demand('S221', phases === 'cancelled,cancelled', `the cancelled runs are ${phases}`);
  },
};
