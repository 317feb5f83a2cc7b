/**
 * Drills for the rules that decide which node leads and how quickly. See src/core/raft/README.md.
 */
import type { SimNode } from '../sim-node.ts';
import type { Drill } from './drill.ts';
import type { Stage } from '../runner/stage.ts';
import { modulesOf } from '../workload/modules.ts';

/** Time allowed for syncing two votes and a term during a change of leader. */
const SYNCS_MS = 5;
const CLAIM_MS = 500;
/**
 * Time allowed to replace a silent leader: the election timeout, a heartbeat and two campaign
 * turns.
 */
const SILENT_MS = 1200;

/**
 * Breaks the link between the leader and one follower. The other nodes must not elect that
 * follower.
 */
function breakOneLink(stage: Stage, ms: number): void {
  const { leader } = stage;
  stage.pause(500);
  stage.cut(leader, stage.others(leader)[0]!);
  stage.run(ms);
}

/**
 * Delivers a late TimeoutNow to a partitioned node, which then campaigns in a new term and loses.
 */
function raiseTerm(stage: Stage, leader: SimNode, node: SimNode): void {
  const from = stage.member(leader);
  stage.call(node, (replica) => {
    const { term, lastIndex, lastTerm } = replica.raft;
    replica.receive(from, { type: 'timeoutNow', term, lastIndex, lastTerm });
  });
  stage.run(500);
}

const brokenLink: Drill = {
  scenery: { nodes: 5 },
  play(stage) {
    stage.cluster.checkers.stability.demand(
      'L10',
      'only the link between one follower and the leader is broken',
      stage.cluster.nodes,
    );
    breakOneLink(stage, 6000);
  },
};

/**
 * Breaks the link between the leader and one follower, without checking for unnecessary elections
 * (L10). This drill is for the lease checks.
 */
const brokenLinkLeases: Drill = {
  scenery: { nodes: 5 },
  play: (stage) => breakOneLink(stage, 12_000),
};

/**
 * A long log with a low term meets a short log with a high term (as in the scenario
 * `prevote-deadlock`). C misses entries; the old leader gets C's vote in a new term and
 * dies before any other node learns of that term.
 */
const prevoteDeadlock: Drill = {
  scenery: { nodes: 3, network: { cutNoticedMinMs: 100, cutNoticedMaxMs: 200 } },
  play(stage) {
    const a = stage.leader;
    const [b, c] = stage.others(a) as [typeof a, typeof a];
    const workload = stage.busy();
    stage.cut(c, a, b);
    stage.run(300);
    stage.isolate(b);
    stage.until('the old leader to step down', () => stage.replica(a).raft.role !== 'leader');
    const { term } = stage.replica(a).raft;
    stage.heal(c, a);
    stage.until('a new term to reach C', () => stage.replica(c).raft.term > term, 10_000, 0.02);
    stage.crash(a, 'power');
    stage.run(50);
    stage.heal(b, c);
    stage.demandProgress(new Map([[a, 'dead']]), workload);
  },
};

const handOver: Drill = {
  scenery: { nodes: 5, network: { delayMinMs: 10, delayJitterMs: 0.001 } },
  play(stage) {
    const { leader, cluster } = stage;
    stage.pause(1000);
    cluster.checkers.timing.demandLeader(
      leader,
      2 * 20 + SYNCS_MS,
      'leadership transfer with a round trip of 20 ms',
    );
    stage.call(leader, (replica) => replica.transfer(stage.member(stage.others(leader)[0]!)));
    stage.run(1000);
    cluster.checkers.timing.overdue();
  },
};

/**
 * During a leadership transfer, the target receives the TimeoutNow message before the last log
 * entry.
 */
const handOverOvertakes: Drill = {
  scenery: { nodes: 3 },
  play(stage) {
    const { leader, cluster } = stage;
    const { network, kernel } = cluster;
    const target = stage.others(leader)[0]!;
    const path = network.path(network.host(leader.id), network.host(target.id));
    const lateMs = 60;
    stage.pause(1000);
    path.clog(kernel.now, lateMs);
    stage.submit(modulesOf(1, { kind: 'ok', durationMs: 10 }));
    stage.run(5);
    path.cloggedUntil = 0;
    network.options = {
      ...network.options,
      nastyChannels: ['raft'],
      reorderRate: 1,
      reorderMeanMs: 0.01,
    };
    cluster.checkers.timing.demandLeader(
      leader,
      lateMs + cluster.init.timing.heartbeatMs + 2 * SYNCS_MS,
      `leadership transfer with the last entry delayed by ${lateMs} ms`,
    );
    stage.call(leader, (replica) => replica.transfer(stage.member(target)));
    stage.run(1000);
    cluster.checkers.timing.overdue();
  },
};

const handOverToStandby: Drill = {
  scenery: { nodes: 7 },
  play(stage) {
    const { leader, cluster } = stage;
    stage.run(10_000);
    stage.busy();
    const [standby] = stage.replica(leader).config.standbys;
    if (standby === undefined) throw new Error('drill: the cell has no standby');
    stage.call(leader, (replica) => replica.transfer(standby));
    cluster.checkers.timing.demandClaim(
      leader,
      CLAIM_MS,
      'attempted leadership transfer to a standby',
    );
    stage.run(CLAIM_MS + 1);
    cluster.checkers.timing.overdue();
  },
};

/**
 * The leader reaches only one follower, and the other followers cannot form a quorum without that
 * one (as in the scenario `hub-quorum-loss`).
 */
const hub: Drill = {
  scenery: { nodes: 5 },
  play(stage) {
    const { leader } = stage;
    const [hubNode, ...rest] = stage.others(leader);
    const dead = rest.pop()!;
    stage.crash(dead, 'power');
    stage.cut(leader, ...rest);
    stage.demandLeader([hubNode!, ...rest]);
  },
};

/**
 * Replies that were in flight when the leader was cut off arrive just before the others hold an
 * election.
 */
const lateAnswers: Drill = {
  scenery: { nodes: 3, network: { cutNoticedMinMs: 60_000, cutNoticedMaxMs: 60_001 } },
  play(stage) {
    const { leader } = stage;
    const others = stage.others(leader);
    stage.pause(100);
    for (const other of others) stage.cutOneWay(other, leader);
    stage.run(120);
    stage.cutOneWay(leader, ...others);
    stage.run(700);
    for (const other of others) stage.healOneWay(other.id, leader.id);
    stage.run(2);
    for (const other of others) stage.cutOneWay(other, leader);
    stage.run(3000);
  },
};

/** The leader steps down voluntarily while its vote is needed to elect a successor. */
const stepsDown: Drill = {
  scenery: { nodes: 3 },
  play(stage) {
    const { leader, cluster } = stage;
    const { electionMs } = cluster.init.timing;
    stage.crash(stage.others(leader)[0]!, 'power');
    stage.run(3000);
    stage.call(leader, (replica) => replica.stepDown('the drill wants it'));
    cluster.checkers.timing.demandLeader(
      leader,
      2 * electionMs + 20,
      'the leader stepped down and the other voter is healthy',
    );
    stage.run(3 * electionMs);
    cluster.checkers.timing.overdue();
  },
};

/** All Raft messages are lost during one election, and then the network recovers. */
const failedElection: Drill = {
  scenery: { nodes: 3 },
  play(stage) {
    const { leader, cluster } = stage;
    const { network } = cluster;
    stage.pause(500);
    const calm = network.options;
    network.options = { ...calm, nastyChannels: ['raft'], lossRate: 1 };
    stage.crash(leader, 'power');
    const [b, c] = stage.others(leader) as [typeof leader, typeof leader];
    const tried = (node: typeof leader): boolean =>
      stage.replica(node).raft.role === 'preCandidate';
    stage.until('both followers to campaign', () => tried(b) && tried(c));
    network.options = calm;
    cluster.checkers.timing.demandLeader(
      b,
      900,
      'an election failed and the network has recovered',
    );
    stage.run(4000);
    cluster.checkers.timing.overdue();
  },
};

const killedLeader: Drill = {
  scenery: { nodes: 5 },
  play(stage) {
    const { leader, cluster } = stage;
    stage.busy();
    stage.pause(300);
    cluster.checkers.timing.demandClaim(leader, CLAIM_MS, "the leader's process was killed");
    stage.crash(leader);
    stage.run(CLAIM_MS + 1);
    cluster.checkers.timing.overdue();
  },
};

/**
 * Successive leaders are paused. No connection closes, so only the missing heartbeats reveal the
 * failure.
 */
const stoppedLeader: Drill = {
  scenery: { nodes: 3 },
  play(stage) {
    const { cluster } = stage;
    for (let round = 0; round < 4; round += 1) {
      stage.pause(500);
      const { leader } = stage;
      cluster.checkers.timing.demandLeader(leader, SILENT_MS, 'the leader was paused');
      cluster.pauseNode(leader);
      stage.run(SILENT_MS + 1);
      cluster.checkers.timing.overdue();
      cluster.resumeNode(leader);
      stage.run(3000);
    }
  },
};

/**
 * A firewall refuses one follower's dial to the leader, so that follower concludes that the
 * leader's process is dead.
 */
const refusedDial: Drill = {
  scenery: { nodes: 5 },
  play(stage) {
    const { leader, cluster } = stage;
    const member = stage.member(leader);
    stage.pause(500);
    cluster.checkers.stability.demand(
      'L10',
      'only one follower cannot reach the leader',
      cluster.nodes,
    );
    const follower = stage.others(leader)[0]!;
    stage.cut(leader, follower);
    stage.call(follower, (replica) => replica.link(member, 'gone'));
    stage.run(3000);
  },
};

/** A voter that missed many entries returns just as the leader is lost, and campaigns first. */
const shortLog: Drill = {
  scenery: { nodes: 3 },
  play(stage) {
    stage.busy();
    const { leader } = stage;
    const behind = stage.others(leader)[0]!;
    stage.isolate(behind);
    stage.run(2000);
    stage.crash(leader, 'power');
    stage.heal(behind, ...stage.others(leader, behind));
    stage.run(5000);
  },
};

/** The leader is cut off, and every node that considers itself eligible campaigns. */
const silentLeader: Drill = {
  scenery: { nodes: 7 },
  play(stage) {
    stage.run(10_000);
    const { leader } = stage;
    stage.pause(500);
    stage.isolate(leader);
    stage.run(4000);
  },
};

/**
 * The leader is cut off under load, so its last message can fall anywhere between two heartbeats.
 */
const silentBusyLeader: Drill = {
  scenery: { nodes: 5 },
  play(stage) {
    stage.busy();
    stage.pause(300);
    stage.isolate(stage.leader);
    stage.run(2500);
  },
};

/**
 * A partitioned member campaigns in a new term and is removed meanwhile. Then one of its delayed
 * replies reaches the leader.
 */
const lateAnswerOfRemoved: Drill = {
  scenery: { nodes: 5 },
  play(stage) {
    const { leader, cluster } = stage;
    const [gone, standby, ...stay] = stage.others(leader);
    if (gone === undefined || standby === undefined) return;
    const member = stage.member(gone);
    stage.isolate(gone);
    raiseTerm(stage, leader, gone);
    stage.call(leader, (replica) =>
      replica.changeConfig(
        [leader, ...stay].map((node) => stage.member(node)),
        [stage.member(standby)],
        [member],
      ),
    );
    const { raft } = stage.replica(leader);
    stage.until(
      'the member to be removed',
      () => raft.committedConfig.removed.includes(member) && !raft.configChangePending,
    );
    const { term } = stage.replica(gone).raft;
    stage.crash(gone);
    cluster.checkers.stability.demand(
      'L10',
      `the only event was a late reply from the removed member ${gone.name}`,
      stage.others(gone),
    );
    stage.call(leader, (replica) =>
      replica.receive(member, {
        type: 'appendReply',
        term,
        ok: false,
        index: 0,
        hintTerm: 0,
        sentAt: 0,
        round: 0,
      }),
    );
    stage.run(1000);
  },
};

export const electionDrills = {
  lateAnswerOfRemoved,
  brokenLink,
  brokenLinkLeases,
  prevoteDeadlock,
  handOver,
  handOverOvertakes,
  handOverToStandby,
  hub,
  lateAnswers,
  stepsDown,
  failedElection,
  killedLeader,
  refusedDial,
  shortLog,
  silentLeader,
  silentBusyLeader,
  stoppedLeader,
};
