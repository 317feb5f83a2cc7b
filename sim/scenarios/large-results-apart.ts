/** A run fails on one side of a partition, which packs its values. The other side still needs them. */
import { packsOfRun } from '../../src/core/cell/state/packs/refs.ts';
import { modulesOf } from '../runner/stage.ts';
import { merge, pairOf, send, TWO_NODES } from './apart.ts';
import { demandWhole, sweep } from './large-results.ts';
import type { Scenario } from './scenario.ts';

export const largeResultsApart: Scenario = {
  name: 'large-results-apart',
  description: 'a run continues after a merge from values that the other side has moved to blobs',
  proof: { argument: 'The dependant must run after the merge, and every value is compared.' },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const uploads = sweep(3, 100_000, { effectful: true }, 1000);
    const [report] = modulesOf(
      1,
      { kind: 'fail', durationMs: 10 },
      { name: 'report', needs: [0, 1, 2] },
    );
    send(scene, first, { type: 'drain', node: second.id, on: true });
    const key = scene.submit([...uploads, report!], { node: first });
    scene.run(100);
    scene.isolate(first);
    scene.demandTakeover(second);
    const isPacked = (): boolean => packsOfRun(scene.runOf(key, first)!).size > 0;
    scene.demandWithin('L2', 60_000, isPacked, 'the results stay in the state');
    merge(scene);
    const { modules, reason } = scene.runOf(key)!;
    scene.demand('S19', modules.at(-1)!.outcome?.error?.code === 'MODULE_EXIT', reason);
    demandWhole(scene, second, key, uploads);
  },
};
