/**
 * A voter is down while an upgraded cluster reaches a level that has takeovers, and while the others
 * continue in a new cell. Its own log is too old for a takeover, but it has no other way back.
 */
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { chain } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandOneCell } from '../two-clusters.ts';

export const levelMissed: Scenario = {
  name: 'level-missed',
  description: 'a node that missed both an upgrade of the level and a takeover rejoins',
  proof: { mutants: ['old-log-ignores-successor'], invariants: ['L4'] },
  scenery: { nodes: 3, takeover: 'two', level: 0 },
  play(scene) {
    const nodes = scene.three();
    const [first, second, late] = nodes;
    scene.demandSuccess(scene.submit(chain(10)), 5000);
    for (const node of nodes) {
      scene.cluster.crashNode(node, 'power');
      node.level = LEVEL;
    }
    for (const node of [first, second]) scene.boot(node);
    const isRaised = (): boolean =>
      [first, second].every(({ replica }) => replica?.state.level === LEVEL);
    scene.until('the level to rise', isRaised, 120_000, 100);
    const standby = scene.leader === first ? second : first;
    scene.isolate(standby);
    scene.demandCell(standby);
    scene.healAll();
    scene.until('the merge', () => first.replica?.cell === second.replica?.cell, 30_000, 100);
    scene.boot(late);
    const isBack = (): boolean => late.replica?.cell === standby.runtime?.cell;
    scene.demandWithin('L4', 40_000, isBack, 'the node stayed in the replaced cell');
    demandOneCell(scene);
  },
};
