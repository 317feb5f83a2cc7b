/**
 * Tracks the nodes where a module failed or was lost. Its retries and hedges prefer other nodes.
 */
import type { ModuleRecord } from '../cell/state/state.ts';
import type { NodeId } from '../lib/ids.ts';
import { POSTPONED_CODE } from '../cell/state/history/postponed.ts';

/** The number of a module's executions that failed or were lost, by node. */
export type Tried = ReadonlyMap<NodeId, number>;

const nowhere: Tried = new Map();

/**
 * Counts a module's failed or lost executions per node. Only the current generation counts, because
 * earlier generations may have had different inputs. Each `foreach` item is counted separately.
 */
export function triedNodes({ executions, staleFence }: ModuleRecord): Tried {
  if (executions.length === 0) return nowhere;
  const tried = new Map<NodeId, number>();
  for (const { fence, nodeId, code } of executions)
    if (fence > staleFence && code !== POSTPONED_CODE)
      tried.set(nodeId, (tried.get(nodeId) ?? 0) + 1);
  return tried;
}
