/**
 * Orders the candidate nodes for a copy. The order depends only on the run and the module, so a new
 * leader chooses the same nodes.
 */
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
