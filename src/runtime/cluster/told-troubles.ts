/**
 * Builds the node conditions for a beacon. Each node reports its own, and the leader also reports
 * nodes on which modules keep failing.
 */
import type { FailingNode } from '../../core/plan/failing-nodes.ts';
import { counted, listed, span } from '../../core/plan/explain/format.ts';
import type { ToldTrouble } from '../../protocol/messages.ts';
import type { NodeContext } from '../context.ts';
import type { Leader } from '../leader/leader.ts';
import { TROUBLE_TEXT_LENGTH_MAX } from '../limits.ts';

/** @param leader This node's leader component, if it is the leader. */
export function toldTroubles(
  { self, troubles }: Pick<NodeContext, 'self' | 'troubles'>,
  leader: Pick<Leader, 'failingNodes' | 'stamp'> | undefined,
): ToldTrouble[] {
  const own = troubles.list().map((trouble): ToldTrouble => ({ node: self, ...trouble }));
  if (leader === undefined) return own;
  const now = leader.stamp();
  return [...own, ...leader.failingNodes().map((node) => failingTrouble(node, now))];
}

function failingTrouble(
  { nodeId, since, until, failures, isWhole }: FailingNode,
  now: number,
): ToldTrouble {
  const which = listed(
    Array.from(failures, ([pipeline, count]) => `${counted(count, 'module')} of ${pipeline}`),
  );
  const what = isWhole ? 'it gets no modules' : 'it gets no modules of these pipelines';
  const next =
    until > now
      ? `${what} for ${span(until - now + 999)}`
      : 'it is being retested with one module at a time';
  return {
    node: nodeId,
    code: 'failing',
    text: `modules keep failing on this node but succeed on others (${which}): ${next}`.slice(
      0,
      TROUBLE_TEXT_LENGTH_MAX,
    ),
    forMs: Math.max(0, Math.round(now - since)),
  };
}
