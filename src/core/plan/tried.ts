/** Where a module has come to nothing: its next execution, and its hedge, go elsewhere if they can. */
import type { ModuleRecord } from '../cell/state/state.ts';
import type { NodeId } from '../lib/ids.ts';

/** How many of its executions failed, or were lost, on each node. */
export type Tried = ReadonlyMap<NodeId, number>;

const nowhere: Tried = new Map();

/** In this generation: what it takes may have been something else before. Of an item its own. */
export function triedNodes({ executions, staleFence }: ModuleRecord): Tried {
  if (executions.length === 0) return nowhere;
  const tried = new Map<NodeId, number>();
  for (const { fence, nodeId } of executions)
    if (fence > staleFence) tried.set(nodeId, (tried.get(nodeId) ?? 0) + 1);
  return tried;
}
