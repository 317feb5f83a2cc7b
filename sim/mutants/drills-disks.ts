/** Drills for hung disks and damaged logs. */
import { flipLog } from '../scenarios/disks.ts';
import type { SimNode } from '../sim-node.ts';
import { modulesOf } from '../workload/modules.ts';
import type { Drill } from './drill.ts';

/** The leader's writes never complete, but it keeps sending heartbeats. */
const hungLeader: Drill = {
  scenery: { nodes: 5 },
  play(stage) {
    const { leader, cluster } = stage;
    leader.diskFault = () => ({ type: 'delay', delayMs: 30_000 });
    stage.submit(modulesOf(1, { kind: 'ok', durationMs: 10 }));
    stage.run(cluster.init.timing.diskStallMs + cluster.init.timing.electionMs);
    stage.demandLeader(stage.others(leader));
  },
};

/**
 * One of three voters misses entries. Of the two that have them, one has a damaged log and the
 * other is down.
 */
const damagedVoter: Drill = {
  scenery: { nodes: 3 },
  play(stage) {
    const a = stage.leader;
    const [b, c] = stage.others(a) as [SimNode, SimNode];
    stage.busy();
    stage.isolate(c);
    stage.run(1500);
    flipLog(stage, b);
    stage.crash(a, 'power');
    stage.heal(c, b);
    stage.boot(b);
    stage.run(8000);
  },
};

/**
 * The only log that contains runs is damaged, and a second node with an empty disk bootstraps a new
 * cell.
 */
const damagedBesideEmpty: Drill = {
  scenery: { nodes: 2, absent: 1 },
  play(stage) {
    const [voter, fresh] = stage.cluster.nodes as [SimNode, SimNode];
    for (let i = 0; i < 10; i += 1) {
      stage.submit(modulesOf(1, { kind: 'ok', durationMs: 10 }), { node: voter });
      stage.run(100);
    }
    flipLog(stage, voter);
    stage.boot(voter);
    stage.boot(fresh);
    stage.run(40_000);
  },
};

/** A voter's disk is full for a while, and another program takes every byte that is freed. */
const fullVoter: Drill = {
  scenery: { nodes: 3 },
  play(stage) {
    const [voter] = stage.others(stage.leader) as [SimNode];
    const error = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
    voter.diskFault = ({ grows }) => (grows > 0 ? { type: 'error', error } : undefined);
    stage.busy();
    stage.run(5000);
    voter.diskFault = undefined;
    stage.run(2000);
  },
};

/** The only voter renews its term while its disk is slower than the way to its standby. */
const renewalOnSlowDisk: Drill = {
  scenery: { nodes: 2 },
  play(stage) {
    const { leader, cluster } = stage;
    const [standby] = stage.others(leader) as [SimNode];
    const termOnDisk = (): number => leader.synced(leader.replica!.cell).hard.term;
    const before = termOnDisk();
    leader.diskFault = () => ({ type: 'delay', delayMs: 200 });
    cluster.network.reset(leader.id, standby.id);
    for (let ms = 0; ms < 3000; ms += 10) {
      stage.run(10);
      const { term } = standby.replica!.raft;
      if (term > termOnDisk())
        return cluster.report('S8', `${standby.name} is in term ${term}, which is not synced`);
    }
    if (termOnDisk() === before) cluster.report('S221', 'no term was renewed');
  },
};

export const diskDrills = {
  hungLeader,
  damagedVoter,
  damagedBesideEmpty,
  fullVoter,
  renewalOnSlowDisk,
};
