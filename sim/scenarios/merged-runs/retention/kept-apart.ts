/**
 * Users keep and release runs on both sides of a partition, while the other side expires or deletes
 * its copies. Earlier requests are resent after the merge, and must not take effect again.
 *
 * @invariant S130 A kept run exists until it is released, whatever another side of a partition did
 *   with it, and a resent keep or release has no effect.
 */
import { isKept } from '../../../../src/core/cell/retention/kept.ts';
import type { SimNode } from '../../../sim-node.ts';
import { chain, expire, merge, pairOf, partition, send, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';

export const keptApart: Scenario = {
  name: 'kept-apart',
  description: 'a kept run survives resends, a restart, and its removal across a partition',
  proof: { mutants: ['merge-removes-kept-run'], invariants: ['S130'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const submit = (): string => scene.submit(chain(10), { node: first });
    const [deletedThere, deletedHere, expiredHere] = [submit(), submit(), submit()];
    const [released, keptAgain] = [submit(), submit()];
    scene.run(1000);
    const numberOf = (key: string, node: SimNode): number => scene.runOf(key, node)?.number ?? 0;
    const keep = (node: SimNode, key: string, on: boolean, write: string): void =>
      send(scene, node, { type: 'keep', run: numberOf(key, node), on, reason: '', write });
    const remove = (node: SimNode, key: string): void =>
      send(scene, node, { type: 'removeRun', run: numberOf(key, node) });
    const demandOutcome = (when: string): void => {
      const { state } = scene.replica(scene.leader);
      const found = [deletedThere, deletedHere, expiredHere, keptAgain, released]
        .map((key) => scene.runOf(key, scene.leader))
        .map((run) => (run === undefined ? 'gone' : isKept(state, run) ? 'kept' : 'released'))
        .join();
      scene.demand('S130', found === 'kept,kept,kept,kept,released', `${when}: ${found}`);
    };
    keep(first, released, true, 'early keep');
    keep(first, keptAgain, true, 'first keep');

    partition(scene, second);
    keep(first, deletedThere, true, 'a');
    remove(second, deletedThere);
    keep(second, deletedHere, true, 'b');
    remove(first, deletedHere);
    keep(second, expiredHere, true, 'c');
    expire(scene, first, expiredHere);
    keep(first, released, false, 'd');
    keep(first, keptAgain, false, 'early release');
    keep(second, keptAgain, true, 'e');
    merge(scene);
    demandOutcome('after the merge');

    keep(first, released, true, 'early keep');
    keep(first, keptAgain, false, 'early release');
    remove(first, deletedThere);
    expire(scene, scene.leader, expiredHere);
    scene.blackout();
    scene.bootAll();
    scene.run(10_000);
    demandOutcome('after resends, removals and a restart');
  },
};
