/**
 * The only voter's log is damaged, and an empty node is started beside it. The damaged log is the
 * only copy of the runs, so its node must neither join the new node nor bootstrap a cell of its
 * own.
 */
import { modulesOf } from '../../workload/modules.ts';
import { flipLog } from '../disks.ts';
import type { Scenario } from '../scenario.ts';

export const damagedAlone: Scenario = {
  name: 'damaged-alone',
  description: "a bit flips in the only voter's log, and an empty node starts beside it",
  proof: { mutants: ['damage-forgotten'], invariants: ['S37'] },
  scenery: { nodes: 2, absent: 1 },
  play(scene) {
    const [voter, fresh] = scene.cluster.nodes as [typeof scene.leader, typeof scene.leader];
    for (let i = 0; i < 10; i += 1) {
      scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 }), { node: voter });
      scene.run(100);
    }
    flipLog(scene, voter);
    const before = [...voter.disk.syncedImage()].map(([name, bytes]) => [name, bytes.join()]);
    scene.boot(voter);
    scene.boot(fresh);
    scene.demandWithin(
      'L1',
      60_000,
      () => scene.cluster.leader([fresh])?.replica?.mayPlan() === true,
      `${fresh.name} did not bootstrap its own cell beside the damaged node`,
    );
    scene.run(40_000);
    const after = [...voter.disk.syncedImage()].map(([name, bytes]) => [name, bytes.join()]);
    scene.demand(
      'S37',
      JSON.stringify(after) === JSON.stringify(before) && voter.runtime?.phase === 'damaged',
      `${voter.name} must stay in phase damaged and leave its log untouched; its phase is ${voter.runtime?.phase}`,
    );
  },
};
