/** Drills for clusters with mixed versions. See src/protocol/DESIGN.md. */
import { LEVEL, LEVEL_MIN } from '../../src/core/cell/spec/level.ts';
import type { Drill } from './drill.ts';

/**
 * Only the leader is upgraded. The cluster then stays mixed for longer than the leader normally
 * waits before raising the feature level.
 */
const firstUpgraded: Drill = {
  scenery: { nodes: 3, level: LEVEL_MIN },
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
