/** Tells a node that is only offline from one that its cell no longer lists. */
import { isUnlisted } from '../../core/cell/rules/joined-nodes.ts';
import { OFFLINE_NODES_SENT_MAX } from '../../protocol/limits.ts';
import { WAIT_PER_LEASE } from '../fencing/fence-wait.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import type { CellId, NodeId } from '../../core/lib/ids.ts';
import type { LeaderReport } from '../client/leader-report.ts';
import type { NodeContext } from '../context.ts';

/** What a node knows about its cell's nodes, from its log or else from the leader's replies. */
export interface Membership {
  readonly context: NodeContext;
  readonly cell: CellId | '';
  readonly shown: { readonly state: CellState } | undefined;
  readonly leaderReport: LeaderReport;
}

/** Whether an unreachable node has been removed from the cluster, or never joined it. */
export function isForgotten(
  runtime: Membership,
  node: NodeId,
  lastSeenMs: number,
  stopping: boolean,
): boolean {
  const { shown, context, leaderReport, cell } = runtime;
  if (shown !== undefined) return isUnlisted(shown.state, node);
  const offline = leaderReport.offline(cell);
  if (offline === undefined || offline.length === OFFLINE_NODES_SENT_MAX) return false;
  // The leader lists a silent node as offline only once its session has expired.
  const silentAtReportMs = lastSeenMs - leaderReport.silentMs(context.now());
  const sessionMs = Math.max(context.timing.sessionTtlMs, WAIT_PER_LEASE * leaderReport.fenceMs);
  const isExpired = silentAtReportMs > (stopping ? 0 : 2 * sessionMs);
  return isExpired && !offline.some(({ nodeId }) => nodeId === node);
}
