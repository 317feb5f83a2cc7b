/**
 * Orders the candidate nodes for a copy. The order depends only on the run and the module, so a new
 * leader chooses the same nodes.
 */
import { isTemporary } from '../../core/cell/rules/joined-nodes.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import { Hasher } from '../../core/lib/hash.ts';
import type { NodeId, RunNumber } from '../../core/lib/ids.ts';

/**
 * Returns `nodes` in order of preference for storing a copy of a module's files.
 * @param module The module's index, or -1 for files submitted with the run.
 */
export function rankedNodes(nodes: readonly NodeId[], run: RunNumber, module: number): NodeId[] {
  const ranked = nodes.map((node) => ({
    node,
    rank: new Hasher().number(run).word(module).text(node).hex(),
  }));
  return ranked.toSorted((a, b) => (a.rank < b.rank ? -1 : 1)).map(({ node }) => node);
}

/** Moves temporary nodes to the end, because they would only have to pass their copies on. */
export function temporaryLast(state: CellState, nodes: readonly NodeId[]): NodeId[] {
  const rank = (node: NodeId): number => Number(isTemporary(state, node));
  return nodes.toSorted((a, b) => rank(a) - rank(b));
}
