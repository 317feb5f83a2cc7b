/**
 * A run ends while its node is alone. A second node joins and the first is lost permanently; then a
 * third joins and the second is lost. The run's artifacts, logs and code must survive both losses.
 */
import { uploadRunFiles, bundledRun } from '../../workload/bundles.ts';
import { demandRepair } from '../../checkers/files/repair.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const replacedInTurn: Scenario = {
  name: 'replaced-in-turn',
  description: 'a run ends on a single node, which is then replaced twice; all files survive',
  proof: { mutants: ['no-repair'], invariants: ['L13'] },
  scenery: { nodes: 3, absent: 2, takeover: 'two' },
  play(scene) {
    const { cluster } = scene;
    let holder = scene.newLeader();
    const outputs = ['a', 'b', 'c'].map((name) => ({ name, pattern: name }));
    const modules = modulesOf(
      3,
      { kind: 'ok', durationMs: 5000 },
      { files: { inputs: [], outputs } },
    );
    const spec = bundledRun('alone', modules);
    uploadRunFiles(holder, spec);
    scene.demandSuccess(scene.submitRun(spec), 20_000);
    const cids = [...holder.blobs.whole.keys()];
    for (const next of scene.others(holder)) {
      scene.boot(next);
      demandRepair(cluster, { nodes: [holder, next], broken: new Map() });
      scene.run(10_000);
      scene.crash(holder, 'power');
      scene.demandTakeover(next);
      const lost = cids.filter((cid) => !next.blobs.whole.has(cid));
      scene.demand(
        'L13',
        lost.length === 0,
        `${next.name} is missing the blobs ${lost.join(', ')}`,
      );
      holder = next;
    }
  },
};
