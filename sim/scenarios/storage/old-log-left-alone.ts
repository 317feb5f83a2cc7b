/**
 * Two of three voters lose their disks during an upgrade, and found a new cluster. The third has the
 * only copy of the runs, in a log that is too old for an ordinary takeover.
 */
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { chain } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandOneCell } from '../two-clusters.ts';

export const oldLogLeftAlone: Scenario = {
  name: 'old-log-left-alone',
  description: 'a log from before takeovers is merged once its voters are in another cell',
  proof: { mutants: ['old-log-ignores-successor'], invariants: ['L12'] },
  scenery: { nodes: 3, takeover: 'two', level: 0 },
  play(scene) {
    const nodes = scene.three();
    const survivor = scene.leader;
    const wiped = scene.others(survivor);
    const key = scene.submit(chain(10));
    scene.demandSuccess(key, 5000);
    scene.blackout();
    for (const node of nodes) node.level = LEVEL;
    for (const node of wiped) scene.cluster.replaceDisk(node);
    scene.bootAll(wiped);
    const isFounded = (): boolean => wiped.every(({ replica }) => replica?.state.level === LEVEL);
    scene.until('a new cluster', isFounded, 120_000, 100);
    scene.boot(survivor);
    const hasRun = (): boolean => wiped.every((node) => scene.runOf(key, node) !== undefined);
    scene.demandWithin('L12', 40_000, hasRun, 'the run did not reach the new cluster');
    demandOneCell(scene);
  },
};
