/**
 * Only lost work is redone. The nodes that hold an intermediate file lose their disks, so the
 * module that produced the file runs again, and no other module does. The final artifact is on two
 * nodes when the run ends, so it survives the loss of the node that produced it.
 */
import type { ModuleFiles } from '../../../src/core/cell/spec/types.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

const leaves = (...inputs: ModuleFiles['inputs']): { files: ModuleFiles } => ({
  files: { inputs, outputs: [{ name: 'o', pattern: 'o' }] },
});
const FROM_SPLIT = { variable: 'IN', module: 0, output: 'o' } as const;

export const stateSurvives: Scenario = {
  name: 'state-survives',
  description:
    'all copies of a needed file are lost; only its module runs again, and the final artifact survives its producer',
  proof: { mutants: ['invalidate-keeps-generation'], invariants: ['S18'] },
  scenery: { nodes: 7 },
  play(scene) {
    const { leader, cluster } = scene;
    const [split, early, wait, join] = modulesOf(4, { kind: 'ok', durationMs: 100 });
    const key = scene.submit([
      { ...split!, name: 'split', ...leaves() },
      { ...early!, name: 'early', needs: [0], ...leaves(FROM_SPLIT) },
      { ...wait!, name: 'wait', action: { type: 'run', command: 'ok 12000' } },
      { ...join!, name: 'join', needs: [0, 2], ...leaves(FROM_SPLIT) },
    ]);
    const phase = (module: number): string =>
      scene.runOf(key, leader)?.modules[module]?.phase ?? '';
    scene.demandWithin(
      'L2',
      5000,
      () => phase(1) === 'succeeded',
      'the first two modules did not succeed',
    );
    const file = scene.runOf(key, leader)!.modules[0]!.outcome!.files!['o']!.cid;
    const holders = cluster.nodes.filter(({ blobs }) => blobs.whole.has(file));
    for (const node of holders) {
      for (const cid of node.blobs.whole.keys()) node.blobs.lose(cid);
      if (node !== leader) scene.crash(node, 'power');
    }
    const run = scene.demandSuccess(key, 120_000);
    const [first, second, , last] = run.modules;
    scene.demand(
      'S18',
      first!.generation > 1,
      'the file was lost, but its module did not run again',
    );
    scene.demand(
      'S18',
      second!.generation === 1 ||
        second!.holders.every((holder) => holders.some(({ id }) => id === holder)),
      'a module ran again although its outputs were not lost',
    );
    const output: Cid = last!.outcome!.files!['o']!.cid;
    const maker = cluster.nodes.find(({ id }) => id === last!.nodeId)!;
    scene.demand(
      'S24',
      scene.others(maker).some((node) => node.state === 'up' && node.blobs.whole.has(output)),
      'the final artifact exists only on the node that produced it',
    );
    for (const node of holders) if (node.state === 'down') scene.boot(node);
    scene.demandAllIsWell(scene.idle());
  },
};
