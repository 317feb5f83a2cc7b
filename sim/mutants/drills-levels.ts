/** Drills for clusters with mixed versions. See docs/internals/versions.md. */
import { LEVEL } from '../../src/core/cell/spec/level.ts';
import type { Drill } from './drill.ts';

/**
 * Only the leader is upgraded, for longer than it would wait before raising the level if all nodes
 * were.
 */
const firstUpgraded: Drill = {
  scenery: { nodes: 3, level: 0 },
  play(stage) {
    const first = stage.leader;
    stage.crash(first);
    first.level = LEVEL;
    stage.boot(first);
    stage.run(3000);
    stage.call(stage.leader, (replica) => replica.transfer(stage.member(first)));
    stage.until('the upgraded node to lead again', () => stage.cluster.leader() === first);
    stage.run(2 * stage.cluster.init.timing.voterDeadMs);
  },
};

export const levelDrills = { firstUpgraded };
