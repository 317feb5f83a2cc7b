/**
 * A run fails on one side of a partition, which packs its values. The other side still needs them.
 * Each side also packs a run of its own, which must outlive the node that ran it.
 */
import { packsOf } from '../../../src/core/cell/state/packs/refs.ts';
import { ENTRY_DATA_BYTES_MAX } from '../../../src/protocol/limits.ts';
import { demandRepair } from '../../checkers/files/repair.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import { merge, pairOf, send, TWO_NODES } from '../apart.ts';
import { demandWhole, sweep } from '../scheduling/large-results.ts';
import type { Scenario } from '../scenario.ts';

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
    const demandPacked = (run: string, node: SimNode): void => {
      const isPacked = (): boolean => packsOf(scene.runOf(run, node)?.modules ?? []).size > 0;
      scene.demandWithin('L2', 60_000, isPacked, 'the results stay in the state');
    };
    demandPacked(key, first);
    send(scene, second, { type: 'drain', node: second.id, on: false });
    const ownRuns = [first, second].map((node, at) => {
      // This result needs more than one log entry.
      const large = sweep(1, ENTRY_DATA_BYTES_MAX + 1000 + at);
      const run = scene.submit(large, { node, key: node.name });
      demandPacked(run, node);
      return { run, large };
    });
    const { results } = scene.cluster.checkers.packs;
    const expected = uploads.length + ownRuns.length;
    scene.demand('S24', results === expected, `the checkers saw ${results} of ${expected} results`);
    merge(scene);
    const { modules, reason } = scene.runOf(key)!;
    scene.demand('S19', modules.at(-1)!.outcome?.error?.code === 'MODULE_EXIT', reason);
    demandWhole(scene, second, key, uploads);

    demandRepair(scene.cluster, { nodes: [first, second], broken: new Map() });
    const { leader } = scene;
    const survivor = scene.others(leader)[0]!;
    scene.crash(leader, 'power');
    scene.demandTakeover(survivor);
    demandWhole(scene, survivor, key, uploads);
    for (const { run, large } of ownRuns) demandWhole(scene, survivor, run, large);
  },
};
