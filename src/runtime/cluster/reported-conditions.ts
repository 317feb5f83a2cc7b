/**
 * Builds the node conditions for a beacon. Each node reports its own, and the leader also reports
 * nodes on which modules keep failing, and members whose state differs or has gone back.
 */
import type { FailingNode } from '../../core/plan/failing-nodes.ts';
import { formatCount } from '../../core/text/count.ts';
import { formatSpan } from '../../core/text/duration.ts';
import { formatList } from '../../core/text/list.ts';
import type { ReportedCondition } from '../../protocol/messages.ts';
import type { NodeContext } from '../context.ts';
import type { Autopilot } from '../leader/autopilot.ts';
import type { Leader } from '../leader/leader.ts';
import { CONDITION_TEXT_LENGTH_MAX } from '../limits.ts';

/** @param leader This node's leader component, if it is the leader. */
export function reportedConditions(
  { self, troubles }: Pick<NodeContext, 'self' | 'troubles'>,
  leader: Pick<Leader, 'failingNodes' | 'stamp' | 'duties'> | undefined,
  autopilot?: Pick<Autopilot, 'conditions'>,
): ReportedCondition[] {
  const own = troubles.list().map((condition): ReportedCondition => ({ node: self, ...condition }));
  if (leader === undefined) return own;
  const now = leader.stamp();
  return [
    ...own,
    ...leader.duties.named.comparison.conditions(),
    ...(autopilot?.conditions() ?? []),
    ...leader.failingNodes().map((node) => failingCondition(node, now)),
  ];
}

function failingCondition(
  { nodeId, since, until, failures, isWhole, succeedsElsewhere }: FailingNode,
  now: number,
): ReportedCondition {
  const which = formatList(
    Array.from(failures, ([pipeline, count]) => `${formatCount(count, 'module')} of ${pipeline}`),
  );
  const elsewhere = succeedsElsewhere ? 'but succeed on others' : 'and pass nowhere else';
  const what = isWhole ? 'it gets no modules' : 'it gets no modules of these pipelines';
  const next =
    until > now
      ? `${what} for ${formatSpan(until - now + 999)}`
      : 'it gets one module at a time until one succeeds';
  return {
    node: nodeId,
    code: 'failing',
    text: `modules keep failing on this node ${elsewhere} (${which}): ${next}`.slice(
      0,
      CONDITION_TEXT_LENGTH_MAX,
    ),
    forMs: Math.max(0, Math.round(now - since)),
  };
}
