/** Judges the health of the cluster by the nodes that have joined it. */
import { hasExclusiveDivergedCell } from '../../../core/cell/state/lineage/remote-executions.ts';
import { healthOf } from '../../../core/text/health.ts';
import { formatCount } from '../../../core/text/count.ts';
import { problemPhrase } from '../../../core/text/trigger-problem.ts';
import type { ClusterHealth, ClusterStatus, NodeView } from '../../api.ts';
import type { NodeRuntime } from '../../node-runtime.ts';
import { triggerConflicts } from '../../../features/triggers/runtime/conflicts.ts';
import { isNotice } from '../../../core/lib/node-condition.ts';

export function healthView(
  runtime: NodeRuntime,
  status: Omit<ClusterStatus, 'health'>,
  nodes: readonly NodeView[],
): ClusterHealth {
  const { node, quorum } = status;
  const away = nodes.filter((one) => one.away && isOffline(runtime, one));
  const apart = isHarmless(runtime, status.apart, away) ? undefined : status.apart;
  const leftOut = nodes.filter((one) => lacksKey(runtime, one)).map(({ name }) => name);
  const online = nodes.filter((one) => !isOffline(runtime, one)).map(({ name }) => name);
  const offline = nodes
    .filter((one) => isOffline(runtime, one) && !one.asleep && !one.away)
    .map(({ nodeId, name, stopped = false }) => ({ nodeId, name, stopped }));
  const rejecting = offline
    .filter(({ nodeId }) => runtime.context.ports.isRejectedBy?.(nodeId) === true)
    .map(({ name }) => name);
  const onlineIds = new Set(
    nodes.filter((one) => !isOffline(runtime, one)).map(({ nodeId }) => nodeId),
  );
  const reusedNames = [...offline, ...(apart?.nodes ?? [])]
    .filter(({ nodeId, name }) => online.includes(name) && !onlineIds.has(nodeId))
    .map(({ name }) => name);
  const coming = quorum ? undefined : runtime.comingTakeover(offline.map(({ nodeId }) => nodeId));
  const health = healthOf({
    isStarting: node.phase === 'seeking' || (node.phase === 'joining' && offline.length === 0),
    damage: node.phase === 'damaged' ? status.advice : '',
    keyWait: runtime.context.keyWait.reason,
    upgradeWait: runtime.host.upgradeGate.cause,
    quorum,
    isStalled: node.phase === 'stalled',
    isRoaming: runtime.context.init.roaming === true,
    lacksLog: runtime.replica === undefined && runtime.host.restorable === undefined,
    leftOut,
    rejecting,
    isLockedOut: runtime.context.ports.isLockedOut?.() === true,
    online,
    offline,
    takeover: coming,
    apart: apart && { names: apart.nodes.map(({ name }) => name), yields: apart.yields },
    reusedNames,
    problems: [...problemsOf(status), ...triggerConflicts(runtime.current?.state)],
  });
  const asleep = nodes.filter((one) => one.asleep).map(({ name }) => name);
  return {
    ...health,
    online: online.length,
    offline,
    ...(asleep.length > 0 && { asleep }),
    ...(away.length > 0 && { away: away.map(({ name }) => name) }),
    ...(leftOut.length > 0 && { leftOut }),
    ...(rejecting.length > 0 && { rejecting }),
    ...takeoverDelay(runtime),
    ...(coming && {
      takeover: { inSeconds: Math.max(1, Math.ceil(coming.inMs / 1000)), yields: coming.yields },
    }),
  };
}

export function takeoverDelay({ context }: NodeRuntime): Pick<ClusterHealth, 'takeoverMs'> {
  return context.init.takeover === 'never' ? {} : { takeoverMs: context.timing.stalledMs };
}

/**
 * Whether a node counts as offline. Only the leader must be connected to a worker, so other nodes
 * judge a worker by its beacons.
 */
export function isOffline(runtime: NodeRuntime, { state, role, lastSeenMs }: NodeView): boolean {
  if (state !== 'suspect') return state === 'dead';
  const leads = runtime.host.leader !== undefined;
  return role !== 'worker' || leads || lastSeenMs > runtime.beacons.silentMs;
}

/** Whether only roaming nodes are missing from a merge, and only their own runs wait for them. */
function isHarmless(
  { current, isCutOff }: NodeRuntime,
  apart: ClusterStatus['apart'],
  away: readonly NodeView[],
): boolean {
  if (apart === undefined || current === undefined || isCutOff) return false;
  if (hasExclusiveDivergedCell(current.state)) return false;
  return apart.nodes.every(({ nodeId }) => away.some((one) => one.nodeId === nodeId));
}

/** Whether a key rotation left the node out, and it has not been seen since. */
function lacksKey(runtime: NodeRuntime, node: NodeView): boolean {
  const { ports, timing } = runtime.context;
  const rotatedAt = isOffline(runtime, node) ? ports.leftOutAt?.(node.name) : undefined;
  if (rotatedAt === undefined) return false;
  // Without a beacon, a node counts as seen until its session expired.
  const lateMs = runtime.beacons.node(node.nodeId) === undefined ? 2 * timing.sessionTtlMs : 0;
  return ports.clock.wall() - node.lastSeenMs - lateMs <= rotatedAt;
}

function problemsOf(status: Omit<ClusterStatus, 'health'>): string[] {
  const { troubles = [], merges = [], triggerProblems = [], replication } = status;
  const { offlineFiles = 0, outOfSpace = false, checking = false } = replication ?? {};
  return [
    ...troubles.filter((one) => !isNotice(one)).map(({ name, code }) => `${name} reports ${code}`),
    ...triggerProblems.map(({ trigger, code }) => `trigger ${trigger} ${problemPhrase(code)}`),
    merges.some(({ blocked }) => blocked !== undefined) && 'a merge is blocked',
    offlineFiles > 0 &&
      !checking &&
      `no online node has ${formatCount(offlineFiles, 'stored file')}`,
    outOfSpace && 'there is no space for second copies of files',
  ].filter((problem) => problem !== false);
}
