/**
 * A client cancels a run with a cleanup module through a follower. The follower's connection to the
 * leader stalls, so the follower resends the cancel.
 */
import { ALL_STATUSES_MASK } from '../../../src/core/cell/spec/limits.ts';
import { chain, pairOf, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

export const cancelResent: Scenario = {
  name: 'cancel-resent',
  description: 'a cancel that a node sends twice counts once, so the cleanup module runs',
  proof: { mutants: ['resent-write-applied'], invariants: ['S40', 'S46'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const [work, cleanUp] = chain(50_000, 8000);
    const condition = { text: 'always()', under: ALL_STATUSES_MASK, open: false };
    const key = scene.submit([work!, { ...cleanUp!, condition }]);
    scene.run(200);
    scene.cutOneWay(first, second);
    send(scene, second, { type: 'cancel', run: scene.runOf(key)!.number, reason: '' });
    scene.run(3000);
    scene.healAll();
    const phases = (): string =>
      scene
        .runOf(key)!
        .modules.map(({ phase }) => phase)
        .join(' ');
    scene.demandWithin('S40', 30_000, () => phases() === 'cancelled succeeded', phases);
  },
};
