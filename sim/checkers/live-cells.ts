/** Tracks which cells still exist: those that have not closed, and that still have a member. */
import type { CellState } from '../../src/core/cell/state/state.ts';
import type { CellId } from '../../src/core/lib/ids.ts';
import type { Applied, NodeView } from './checker.ts';

export class LiveCells {
  /**
   * The newest state of every cell so far, taken from whichever replica was first to apply the
   * cell's latest entry.
   */
  readonly states = new Map<CellId, CellState>();
  /** The cell whose log each node stores. A node that is down may return to it. */
  readonly #cellOf = new Map<NodeView, CellId>();

  applied({ node, cell, first }: Applied): void {
    this.#cellOf.set(node, cell);
    if (first && node.replica !== undefined) this.states.set(cell, node.replica.state);
  }

  dropping(node: NodeView): void {
    this.#cellOf.delete(node);
  }

  /** @param counts Whether a member keeps its cell alive. */
  list(counts: (node: NodeView, cell: CellId) => boolean = () => true): CellId[] {
    const members = [...this.#cellOf].filter(([node, cell]) => counts(node, cell));
    const stored = new Set(members.map(([, cell]) => cell));
    return [...stored].filter((cell) => this.states.get(cell)?.closedFor === '');
  }
}
