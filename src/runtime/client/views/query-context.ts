/**
 * Collects what a node knows beyond the log for answering queries. The leader also has live session
 * data and the plan.
 */
import type { SessionStatus } from '../../../core/plan/explain/nodes.ts';
import type { Progress } from '../../../ports/executor.ts';
import type { NodeContext } from '../../context.ts';
import type { Leader } from '../../leader/leader.ts';
import type { LeaderSessions } from '../../leader/sessions/leader-sessions.ts';
import type { ProgressBoard } from '../../progress/board.ts';
import type { QueryContext } from '../queries/query.ts';
import type { Leaders } from './activity.ts';
import type { Replica } from '../../member/replica.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import type { NodeCondition } from '../../../core/lib/node-condition.ts';

type ConditionsOf = (node: NodeId) => readonly NodeCondition[];

/**
 * The progress shown for a module that has ended and is waiting for its artifacts to be replicated.
 */
const COPIED: Progress = { fraction: 1, message: 'its files are being copied' };

/**
 * Builds the context for a query. Its times come from the Raft log's clock, like all timestamps in
 * responses, because this node's clock may be wrong.
 */
export function queryContext(
  context: NodeContext,
  replica: Replica | undefined,
  leader: Leader | undefined,
  progress: ProgressBoard,
  leaders: Leaders,
  conditionsOf: ConditionsOf,
): ReturnType<QueryContext> {
  const time =
    replica === undefined
      ? {}
      : {
          now: replica.logNow,
          wall: replica.wall,
          leaders,
          isRejectedBy: context.ports.isRejectedBy,
          evaluateCondition: context.ports.evaluateCondition,
          packageRequest: context.ports.packageRequest,
          ageOf: (finishedAt: number) => replica.ages.of(finishedAt),
          leaptMs: replica.ages.leaptMs,
        };
  if (leader === undefined) return { ...time, progress: () => undefined };
  const awaitingCopies = new Set(
    Array.from(leader.sessions.all(), (session) => [...session.awaitingCopies]).flat(),
  );
  return {
    ...time,
    outlook: outlookOf(leader.sessions, context.now(), conditionsOf),
    placements: leader.planning.placements(),
    progress: (fence) =>
      awaitingCopies.has(fence)
        ? COPIED
        : (progress.of(fence) ?? leader.duties.named.workers.presence.progressOf(fence)),
    workers: leader.duties.named.workers.polledAgoMs,
  };
}

/**
 * Returns the leader's live status of each session.
 * @param now The monotonic time in milliseconds.
 */
function outlookOf(
  sessions: LeaderSessions,
  now: number,
  conditionsOf: ConditionsOf,
): SessionStatus[] {
  return Array.from(
    sessions.all(),
    ({
      id,
      node,
      slots,
      released,
      downSince,
      lastHeardAt,
      running,
      awaitingCopies,
      fetching,
      fetchedAt,
      gpuHolders,
      elastic,
    }) => {
      const lost = released || downSince !== undefined;
      return {
        session: id,
        slots,
        silentMs: lost ? Math.max(1, Math.round(now - lastHeardAt)) : 0,
        running,
        awaitingCopies,
        fetching,
        gpuHolders,
        closed: elastic?.closed,
        hasFullDisk: slots === 0 && conditionsOf(node).some(({ code }) => code === 'disk-full'),
        fetchedAgoMs: new Map(Array.from(fetchedAt, ([fence, at]) => [fence, now - at])),
      };
    },
  );
}
