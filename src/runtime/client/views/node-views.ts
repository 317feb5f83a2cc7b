/**
 * Builds the list of nodes from beacons and from the cell's record of the nodes that have joined.
 * This node is always included.
 */
import { joinedNode, type JoinedNode } from '../../../core/cell/rules/joined-nodes.ts';
import { sessionOf } from '../../../core/cell/state/accessors.ts';
import type { Build } from '../../../core/lib/build-text.ts';
import type { MemberId, NodeId } from '../../../core/lib/ids.ts';
import type { NodeCondition } from '../../../core/lib/node-condition.ts';
import { nodeOfMember } from '../../../core/lib/ids.ts';
import type { NodeState, NodeView, VoteRole } from '../../api.ts';
import type { Beacon, ReportedCondition } from '../../../protocol/messages.ts';
import type { NodeRuntime } from '../../node-runtime.ts';
import { isForgotten } from '../../cluster/forgotten-nodes.ts';
import { reportedConditions } from '../../cluster/reported-conditions.ts';
import { sleeperOf } from '../../../core/cell/tables/sleepers.ts';
import { startedUse } from '../../../core/cell/state/scheduling/queued-ahead.ts';
import type { KnownNode } from '../../cluster/beacons.ts';
import { hasLiveSession } from './live-session.ts';

export function nodeViews(runtime: NodeRuntime): NodeView[] {
  const { context, beacons } = runtime;
  const told = toldByLeader(runtime);
  const views: NodeView[] = [{ ...selfView(runtime, told), ...onlineSince(runtime, context.self) }];
  for (const known of beacons.nodes()) {
    const { beacon } = known;
    const lastSeenMs = Math.round(context.now() - known.seenAt);
    const state = stateOf(runtime, known, lastSeenMs);
    const isGone = state === 'dead' || state === 'suspect';
    if (isGone && isForgotten(runtime, beacon.node, lastSeenMs, beacon.stopping)) continue;
    const transport = context.ports.transport.linkKindOf?.(beacon.node);
    const addressInUse = context.ports.transport.linkAddressOf?.(beacon.node);
    const asleep = isGone && isAsleep(runtime, beacon.node, beacon.troubles);
    views.push({
      nodeId: beacon.node,
      name: beacon.name,
      state: asleep ? 'dead' : state,
      ...(asleep && { asleep }),
      ...(isGone && !asleep && beacon.capabilities.roaming && { away: true }),
      ...(isGone && beacon.stopping && { stopped: true }),
      role: roleOf(runtime, beacon.node),
      self: false,
      addresses: beacon.addresses,
      ...(transport && { transport }),
      ...(addressInUse !== undefined && { addressInUse }),
      capabilities: beacon.capabilities,
      slotsUsed:
        state === 'dead' ? 0 : (slotsUsed(runtime, beacon.node) ?? (isGone ? 0 : beacon.slotsUsed)),
      ...(!isGone && beacon.gpusUsed && { gpusUsed: beacon.gpusUsed }),
      load: beacon.load,
      ...beacon.room,
      receiveBytesPerSecond: beacon.receiveBytesPerSecond,
      ...beacon.link,
      lastSeenMs,
      ...(!isGone && onlineSince(runtime, beacon.node)),
      ...buildOf(runtime, beacon),
      ...troubled(asleep ? [] : troublesOf(runtime, told, beacon.node, beacon.troubles)),
    });
  }
  for (const joined of withoutBeacon(runtime)) views.push(offlineView(runtime, joined));
  return views.sort((a, b) =>
    a.name === b.name ? compare(a.nodeId, b.nodeId) : compare(a.name, b.name),
  );
}

/** Like `nodeViews`, but also has the nodes that have just connected and sent no beacon yet. */
export function everyNodeView(runtime: NodeRuntime): NodeView[] {
  const views = nodeViews(runtime);
  const state = runtime.shown?.state;
  if (state === undefined) return views;
  const listed = new Set(views.map(({ nodeId }) => nodeId));
  const others = ([...state.tables.nodes.rows.keys()] as NodeId[]).filter(
    (node) => !listed.has(node),
  );
  return [...views, ...others.map((node) => offlineView(runtime, joinedNode(state, node)!))];
}

export function ownBuild({ context: { init, level } }: NodeRuntime): Build {
  const { version, commit = '' } = init;
  return { version, ...(commit !== '' && { commit }), level };
}

/** A node that does not know its commit gives its level only in the handshake. */
function buildOf({ context }: NodeRuntime, { node, version, build }: Beacon): Build {
  const { transport } = context.ports;
  if (build === undefined)
    return { version, ...(transport.isConnected(node) && { level: transport.levelOf(node) }) };
  return { version, ...(build.commit !== '' && { commit: build.commit }), level: build.level };
}

function onlineSince({ shown }: NodeRuntime, node: NodeId): Pick<NodeView, 'onlineSince'> {
  const session = shown && sessionOf(shown.state, node);
  return session === undefined ? {} : { onlineSince: session.openedAt };
}

/** Whether an unreachable node was asked to sleep. */
function isAsleep(runtime: NodeRuntime, node: NodeId, last: readonly ReportedCondition[]): boolean {
  const { shown, leaderReport, cell } = runtime;
  if (shown !== undefined) return sleeperOf(shown.state, node)?.phase === 'asleep';
  const reported = leaderReport.offline(cell)?.find(({ nodeId }) => nodeId === node);
  return reported ? reported.asleep === true : last.some(({ code }) => code === 'going-to-sleep');
}

/** Returns the offline nodes that have joined, but of which this node has no beacon. */
function withoutBeacon(runtime: NodeRuntime): JoinedNode[] {
  const { shown, context, beacons, host, leaderReport, cell } = runtime;
  const isUnseen = (node: NodeId): boolean =>
    beacons.node(node) === undefined && !context.isConnected(node);
  if (shown === undefined)
    return (leaderReport.offline(cell) ?? []).filter(({ nodeId }) => isUnseen(nodeId));
  const { state } = shown;
  // A follower that has just started has not received the beacons of all online nodes yet.
  const trustsSessions =
    host.leader === undefined &&
    runtime.hasQuorum &&
    context.now() - context.startedAt < beacons.silentMs;
  return ([...state.tables.nodes.rows.keys()] as NodeId[])
    .filter((node) => isUnseen(node) && !(trustsSessions && state.sessionOfNode.has(node)))
    .map((node) => joinedNode(state, node)!);
}

/** Describes an offline node by its last beacon, or else by its row, which has no tools. */
function offlineView(runtime: NodeRuntime, joined: JoinedNode): NodeView {
  const { nodeId, name, os, arch, slots, seenAt, stopped, asleep, roaming } = joined;
  const remembered = runtime.shown && sleeperOf(runtime.shown.state, nodeId)?.wakeable;
  const last = runtime.beacons.lastBeacon(nodeId);
  return {
    nodeId,
    name,
    state: 'dead',
    ...(stopped && { stopped }),
    ...(asleep && { asleep }),
    ...(roaming && !asleep && { away: true }),
    role: roleOf(runtime, nodeId),
    self: false,
    addresses: last?.addresses ?? [],
    capabilities: remembered?.capabilities ??
      last?.capabilities ?? {
        os,
        arch,
        slots,
        memory: 0,
        gpus: [],
        tools: {},
        labels: {},
        functions: [],
        ...joined.capabilities,
        ...(roaming && { roaming }),
      },
    slotsUsed: 0,
    load: 0,
    ...last?.room,
    receiveBytesPerSecond: 0,
    lastSeenMs: Math.max(0, Math.round(runtime.context.ports.clock.wall() - seenAt)),
    ...(last ? buildOf(runtime, last) : { version: '' }),
  };
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function selfView(runtime: NodeRuntime, told: Told): NodeView {
  const { context, worker } = runtime;
  const { name } = context.init;
  const drained = runtime.shown?.state.drained.has(context.self) === true;
  return {
    nodeId: context.self,
    name,
    state: runtime.phase === 'stopping' || drained ? 'draining' : 'alive',
    role: roleOf(runtime, context.self),
    self: true,
    addresses: context.ports.transport.addresses(),
    capabilities: context.capabilities,
    slotsUsed: worker.slotsUsed,
    ...(worker.gpusUsed.length > 0 && { gpusUsed: worker.gpusUsed }),
    load: runtime.load,
    ...runtime.hostResources,
    receiveBytesPerSecond: runtime.blobs.receiveBytesPerSecond,
    ...runtime.blobs.link,
    lastSeenMs: 0,
    ...ownBuild(runtime),
    ...troubled(troublesOf(runtime, told, context.self, reportedConditions(context, undefined))),
  };
}

/** The conditions that the leader reports for each node, including itself. */
type Told = ReadonlyMap<NodeId, readonly ReportedCondition[]>;

function toldByLeader(runtime: NodeRuntime): Told {
  const { context, beacons, host } = runtime;
  const leader = runtime.leaderHint().node as NodeId;
  const all =
    leader === context.self
      ? reportedConditions(context, host.leader, host.autopilot)
      : (beacons.node(leader)?.beacon.troubles ?? []);
  return Map.groupBy(all, ({ node }) => node);
}

/**
 * Returns a node's conditions.
 * @param own The conditions from the node's own beacon.
 */
function troublesOf(
  runtime: NodeRuntime,
  told: Told,
  node: NodeId,
  own: readonly ReportedCondition[],
): NodeCondition[] {
  const ofItself = own.filter((trouble) => trouble.node === node);
  return [...(node === runtime.leaderHint().node ? [] : ofItself), ...(told.get(node) ?? [])].map(
    ({ code, text, forMs }) => ({ code, text, forMs }),
  );
}

/** Omits the `troubles` field if there are none, which is the usual case. */
function troubled(troubles: readonly NodeCondition[]): Pick<NodeView, 'troubles'> {
  return troubles.length === 0 ? {} : { troubles };
}

function stateOf(runtime: NodeRuntime, known: KnownNode, lastSeenMs: number): NodeState {
  const { node, stopping } = known.beacon;
  const { silentMs } = runtime.beacons;
  const connected = runtime.context.ports.transport.isConnected(node);
  const isLive = hasLiveSession(runtime, known);
  if ((lastSeenMs > 2 * silentMs && !isLive) || (stopping && !connected)) return 'dead';
  if (stopping || runtime.shown?.state.drained.has(node) === true) return 'draining';
  if (isLive) return 'alive';
  if (!connected && runtime.host.isMember) return lastSeenMs > silentMs ? 'dead' : 'suspect';
  return lastSeenMs > silentMs ? 'suspect' : 'alive';
}

function roleOf(runtime: NodeRuntime, node: NodeId): VoteRole {
  if (runtime.leaderHint().node === node && !runtime.isCutOff) return 'leader';
  const config = runtime.shown?.config;
  if (config === undefined) {
    const { leaderReport: told, cell } = runtime;
    if (told.voters(cell).includes(node)) return 'voter';
    return told.standbys(cell).includes(node) ? 'standby' : 'worker';
  }
  const has = (members: readonly MemberId[]): boolean =>
    members.some((member) => nodeOfMember(member) === node);
  if (has(config.voters) || has(config.outgoing)) return 'voter';
  return has(config.standbys) ? 'standby' : 'worker';
}

function slotsUsed(runtime: NodeRuntime, node: NodeId): number | undefined {
  const state = runtime.shown?.state;
  const session = state?.sessions.get(state.sessionOfNode.get(node) ?? 0);
  if (session === undefined) return undefined;
  // A claim stays until its result is committed, although its slot may already run the next module.
  return Math.min(startedUse(session).milliCpu / 1000, session.capabilities.slots);
}
