/** Judges the health of the cluster by the nodes that have joined it. */
import { healthOf } from '../../../core/plan/explain/health.ts';
import { formatCount } from '../../../core/plan/explain/format.ts';
import type { ClusterHealth, ClusterStatus, NodeView } from '../../api.ts';
import type { NodeRuntime } from '../../node-runtime.ts';
import { triggerConflicts } from '../../triggers/conflicts.ts';
import { isNotice } from '../../../core/lib/node-condition.ts';

export function healthView(
  runtime: NodeRuntime,
  status: ClusterStatus,
  nodes: readonly NodeView[],
): ClusterHealth {
  const { node, quorum, apart } = status;
  const online = nodes.filter((one) => !isOffline(runtime, one)).map(({ name }) => name);
  const offline = nodes
    .filter((one) => isOffline(runtime, one) && !one.asleep)
    .map(({ nodeId, name, stopped = false }) => ({ nodeId, name, stopped }));
  const coming = quorum ? undefined : runtime.comingTakeover(offline.map(({ nodeId }) => nodeId));
  const health = healthOf({
    isStarting: node.phase === 'seeking' || (node.phase === 'joining' && offline.length === 0),
    damage: node.phase === 'damaged' ? status.advice : '',
    keyWait: runtime.context.keyWait.reason,
    quorum,
    online,
    offline,
    takeover: coming,
    apart: apart && { names: apart.nodes.map(({ name }) => name), yields: apart.yields },
    problems: [...problemsOf(status), ...triggerConflicts(runtime.current?.state)],
  });
  const asleep = nodes.filter((one) => one.asleep).map(({ name }) => name);
  const { init, timing } = runtime.context;
  return {
    ...health,
    online: online.length,
    offline,
    ...(asleep.length > 0 && { asleep }),
    ...(init.takeover !== 'never' && { takeoverMs: timing.stalledMs }),
    ...(coming && {
      takeover: { inSeconds: Math.max(1, Math.ceil(coming.inMs / 1000)), yields: coming.yields },
    }),
  };
}

/**
 * Whether a node counts as offline. Only the leader must be connected to a worker, so other nodes
 * judge a worker by its beacons.
 */
export function isOffline(runtime: NodeRuntime, { state, role, lastSeenMs }: NodeView): boolean {
  if (state !== 'suspect') return state === 'dead';
  const leads = runtime.host.leader !== undefined;
  return role !== 'worker' || leads || lastSeenMs > runtime.discovery.silentMs;
}

function problemsOf({ troubles = [], merges = [], replication }: ClusterStatus): string[] {
  const { offlineFiles = 0, outOfSpace = false, checking = false } = replication ?? {};
  return [
    ...troubles.filter((one) => !isNotice(one)).map(({ name, code }) => `${name} reports ${code}`),
    merges.some(({ blocked }) => blocked !== undefined) && 'a merge is blocked',
    offlineFiles > 0 &&
      !checking &&
      `no online node has ${formatCount(offlineFiles, 'stored file')}`,
    outOfSpace && 'there is no space for second copies of files',
  ].filter((problem) => problem !== false);
}
