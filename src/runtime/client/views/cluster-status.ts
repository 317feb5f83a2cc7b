/** Describes the cluster as this node sees it. */
import { absentNodes } from '../../../core/cell/rules/partitions/diverged-cells.ts';
import { roundSlots } from '../../../core/cell/spec/matching.ts';
import { type NodeId, nodeOfMember } from '../../../core/lib/ids.ts';
import { safetyOf } from '../../../core/plan/explain/safety.ts';
import { majorityOf } from '../../../core/raft/quorum.ts';
import type { ClusterStatus, NodeTrouble, NodeView, Replication } from '../../api.ts';
import type { NodeRuntime } from '../../node-runtime.ts';
import { deliveryProblems } from '../../../features/notifications/runtime/views.ts';
import { listProblems } from '../../../features/triggers/runtime/problem-views.ts';
import { healthView, isOffline, takeoverDelay } from './health-view.ts';
import { mergeViews } from './merge-views.ts';
import { nodeViews, ownBuild } from './node-views.ts';

const NOT_COUNTED = {
  singleCopyFiles: 0,
  singleCopyBytes: 0,
  offlineFiles: 0,
  offlineBytes: 0,
  outOfSpace: false,
};

export function clusterStatus(runtime: NodeRuntime): ClusterStatus {
  const { context, current: replica, shown, isCutOff } = runtime;
  const phase = phaseOf(runtime);
  const nodes = nodeViews(runtime);
  const nameOf = (id: NodeId): string =>
    nodes.find((node) => node.nodeId === id)?.name ?? id.slice(-8);
  const alive = (id: NodeId): boolean =>
    nodes.some((node) => node.nodeId === id && node.state !== 'dead' && node.state !== 'suspect');
  const member = (id: NodeId): { nodeId: NodeId; name: string; alive: boolean } => ({
    nodeId: id,
    name: nameOf(id),
    alive: alive(id),
  });
  const { cell, leaderReport: told, asOf, hasQuorum: quorum } = runtime;
  const config = shown?.config;
  const voters = (config?.voters.map(nodeOfMember) ?? told.voters(cell)).map(member);
  const standbys = (config?.standbys.map(nodeOfMember) ?? told.standbys(cell)).map(member);
  const leaderId = isCutOff ? '' : runtime.leaderHint().node;
  const replication = replicationOf(runtime);
  const live = voters.filter((voter) => voter.alive).length;
  const spare = quorum ? Math.max(0, live - majorityOf(voters.length)) : 0;
  const merges = mergeViews(runtime);
  const usable = nodes.filter((node) => node.state === 'alive');
  const machines = nodes.filter((node) => node.state !== 'dead').length;
  const troubles = nodes.flatMap(({ nodeId, name, state, troubles: own = [] }) =>
    state === 'dead' ? [] : own.map((trouble): NodeTrouble => ({ nodeId, name, ...trouble })),
  );
  const undelivered = runtime.notifications.stalls.withOwnProblems(
    shown === undefined ? told.undelivered(cell) : deliveryProblems(shown.state),
  );
  const neighbours = context.ports.neighbours?.() ?? [];
  const status: Omit<ClusterStatus, 'health'> = {
    clusterName: context.init.clusterName,
    node: { nodeId: context.self, name: context.init.name, phase, ...ownBuild(runtime) },
    ...(asOf !== undefined && { asOf }),
    cellId: cell,
    term: replica?.electionTerm ?? 0,
    leader: leaderId === '' ? '' : nameOf(leaderId),
    leaderId,
    voters,
    standbys,
    quorum: quorum || isCutOff,
    ...(isCutOff && { cutOff: true }),
    lossesTolerated: spare,
    ...safety(runtime, voters, standbys, nodes, replication),
    ...(isCutOff ? cutOffFrom(runtime, [...voters, ...standbys]) : partitionOf(runtime)),
    ...(merges.length === 0 ? {} : { merges }),
    commitIndex: replica?.raft.commitIndex ?? 0,
    appliedIndex: replica?.appliedIndex ?? 0,
    nodes: machines,
    slots: {
      total: usable.reduce((sum, node) => sum + node.capabilities.slots, 0),
      used: roundSlots(usable.reduce((sum, node) => sum + node.slotsUsed, 0)),
    },
    runs:
      shown === undefined
        ? told.runs(cell)
        : {
            live: shown.state.runs.size - shown.state.finished.size + shown.state.backlog.size,
            finished: shown.state.finished.size,
          },
    queuePaused: shown?.state.queuePaused ?? null,
    ...(troubles.length === 0 ? {} : { troubles }),
    ...(undelivered.length === 0 ? {} : { undelivered }),
    ...(neighbours.length === 0 ? {} : { neighbours }),
    ...triggerProblemsOf(runtime),
    ...(replication && { replication }),
  };
  return { ...status, health: healthView(runtime, status, nodes) };
}

function triggerProblemsOf(runtime: NodeRuntime): Pick<ClusterStatus, 'triggerProblems'> {
  const { context, shown, leaderReport, cell } = runtime;
  // A rehearsal checks no triggers, so the problems in its backup would never end.
  if (context.init.isRehearsal === true) return {};
  const found =
    shown === undefined ? leaderReport.triggerProblems(cell) : listProblems(shown.state);
  return found.length === 0 ? {} : { triggerProblems: found };
}

function phaseOf(runtime: NodeRuntime): ClusterStatus['node']['phase'] {
  const { phase, isReplaced, isCutOff, cutOff } = runtime;
  if (isCutOff && phase !== 'damaged') return cutOff.known === undefined ? 'worker' : 'member';
  return isReplaced && phase === 'member' ? 'worker' : phase;
}

function cutOffFrom(
  runtime: NodeRuntime,
  members: ClusterStatus['voters'],
): Pick<ClusterStatus, 'apart'> {
  const { cutOff, context } = runtime;
  const lost = members.filter(({ alive }) => !alive).map(({ nodeId }) => nodeId);
  const absent = cutOff.known === undefined ? lost : cutOff.absent;
  const nodes = absent.map((nodeId) => ({ nodeId, name: context.nameOf(nodeId) }));
  return { apart: { nodes, yields: true } };
}

function replicationOf(runtime: NodeRuntime): Replication | undefined {
  const { host, leaderReport: told, cell, current } = runtime;
  if (host.leader !== undefined) return host.leader.replication;
  const reported = told.replication(cell);
  if (reported !== undefined || current === undefined) return reported;
  // The leader has not reported the counts yet. Show them as being checked, so that a newly
  // joined node does not claim that all files are replicated.
  return { ...NOT_COUNTED, checking: current.state.runs.size > 0 };
}

function partitionOf(runtime: NodeRuntime): Pick<ClusterStatus, 'apart'> {
  const state = runtime.current?.state;
  if (state === undefined || state.lineage.divergedCells.size === 0) return {};
  const nodes = absentNodes(state).map((nodeId) => ({
    nodeId,
    name: state.nodeNames.get(nodeId) ?? nodeId.slice(-8),
  }));
  const yields = [...state.lineage.divergedCells.values()].some((rival) => rival.yields);
  return nodes.length === 0 ? {} : { apart: { nodes, yields } };
}

function safety(
  runtime: NodeRuntime,
  voters: ClusterStatus['voters'],
  standbys: ClusterStatus['standbys'],
  nodes: readonly NodeView[],
  replication: Replication | undefined,
): Pick<ClusterStatus, 'advice' | 'safer'> {
  const { context, beacons, phase, host, replica, hasQuorum: quorum } = runtime;
  if (context.keyWait.isWaiting && phase !== 'damaged')
    return { advice: 'unknown until the cluster key is confirmed', safer: '' };
  if (!quorum && host.upgradeGate.forbidsTakeover)
    return { advice: 'unknown until the upgrade is complete', safer: '' };
  if (phase === 'seeking') return { advice: 'looking for other nodes', safer: '' };
  if (phase === 'damaged') return { advice: host.damageText, safer: '' };
  if (runtime.isCutOff)
    return {
      advice: 'this node is cut off from the other voters, and tolerates no failure',
      safer: '',
    };
  const alive = (seats: ClusterStatus['voters']): number =>
    seats.filter((seat) => seat.alive).length;
  const online = nodes.filter((node) => !isOffline(runtime, node));
  const { losses, safer } = safetyOf({
    voters: voters.length,
    alive: alive(voters),
    standbys: alive(standbys),
    machines: online.length,
    offline: nodes.filter((one) => isOffline(runtime, one) && !one.asleep && !one.away).length,
    roaming: online.filter(({ role, capabilities }) => role === 'standby' && capabilities.roaming)
      .length,
    hasAway: nodes.some(({ away }) => away),
    hasNonVoter: online.some(({ nodeId, self }) =>
      self ? !context.init.vote : beacons.node(nodeId)?.beacon.votes === false,
    ),
    oneCopy: replica?.oneCopy,
    quorum,
    // A node that never votes cannot continue alone.
    ...((quorum || context.init.vote) && takeoverDelay(runtime)),
    ...(replication && { files: replication }),
  });
  return { advice: losses, safer: online.length === 1 && triesToJoin(runtime) ? '' : safer };
}

/** Whether this node is meant to join another cluster, so that nobody should add nodes to it. */
function triesToJoin({ context: { troubles, ports } }: NodeRuntime): boolean {
  return (
    troubles.list().some(({ code }) => code === 'bootstrap-failed') ||
    (ports.neighbours?.() ?? []).some(({ source }) => source === 'bootstrap')
  );
}
