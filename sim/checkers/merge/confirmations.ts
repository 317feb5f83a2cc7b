/**
 * Tracks what an operator gives up by confirming that a node is off. Until that node is back in a
 * cell that has the confirmation, two cells may act without each other. Nothing else is excused.
 */
import type { CellId, NodeId } from '../../../src/core/lib/ids.ts';
import type { ExecutionRecord } from '../../ledger.ts';
import type { Applied, Checker, NodeView } from '../checker.ts';
import { newClaims } from '../observed.ts';
import { positionOf, type Knowledge, type Position } from './knowledge.ts';

interface Confirmation extends Position {
  readonly node: NodeView;
  /** The node's boot number while it was off. */
  readonly boot: number;
  /** The virtual time at which the node was back, or Infinity. */
  backAt: number;
}

/** A recorded success of an effectful module. */
export interface Success extends Position {
  /** Virtual time in ms. */
  readonly at: number;
}

export class Confirmations implements Checker {
  readonly #knowledge: Knowledge;
  readonly #now: () => number;
  readonly #off = new Map<NodeId, Pick<Confirmation, 'node' | 'boot'>>();
  readonly #recorded = new Map<string, Confirmation>();
  /** The cell that granted each claim, by node and fence. */
  readonly #grants = new Map<string, CellId>();

  constructor(knowledge: Knowledge, now: () => number) {
    this.#knowledge = knowledge;
    this.#now = now;
  }

  /** Called when an operator has seen that a node is off, and is about to confirm it. */
  seenOff(node: NodeView): void {
    this.#off.set(node.id, { node, boot: node.boot });
  }

  applied(applied: Applied): void {
    const { cell, first } = applied;
    const state = applied.node.replica?.state;
    if (!first || state === undefined) return;
    for (const { nodeId, fence } of newClaims(state, applied))
      this.#grants.set(`${nodeId} ${fence}`, cell);
    if (this.#off.size === 0) return;
    const { divergedCells } = state.lineage;
    for (const [other, { vouched }] of divergedCells)
      for (const id of vouched.keys()) {
        const off = this.#off.get(id);
        const key = `${cell} ${other} ${id} ${off?.boot}`;
        if (off !== undefined && !this.#recorded.has(key))
          this.#recorded.set(key, { ...off, ...positionOf(applied), backAt: Infinity });
      }
    if (divergedCells.size > 0) return;
    for (const one of this.#recorded.values())
      if (one.node.replica?.cell === cell && this.#knowledge.knows(cell, one))
        one.backAt = Math.min(one.backAt, this.#now());
  }

  /** Whether a cell has recorded that this node is off, and the node is not back yet. */
  isConfirmedOff(node: NodeView): boolean {
    return [...this.#recorded.values()].some((one) => one.node === node && one.backAt === Infinity);
  }

  /** Returns the cell that granted a claim, or undefined if only a takeover has committed it. */
  cellOf({ node, fence }: ExecutionRecord): CellId | undefined {
    return this.#grants.get(`${node} ${fence}`);
  }

  /** Whether a confirmation let this cell continue without a success that has not reached it. */
  excusesRepeat(cell: CellId | undefined, success: Success): boolean {
    if (cell !== undefined && this.#knowledge.knows(cell, success)) return false;
    return [...this.#recorded.values()].some(({ backAt }) => success.at <= backAt);
  }

  /** Whether different cells granted these executions because a confirmed node had restarted. */
  excusesOverlap(executions: readonly ExecutionRecord[]): boolean {
    if (new Set(executions.map((one) => this.cellOf(one))).size === 1) return false;
    return this.isContradicted(Math.min(...executions.map(({ startedAt }) => startedAt)));
  }

  /** Whether a node that was confirmed to be off has restarted, and was not back at this time. */
  isContradicted(since: number = this.#now()): boolean {
    return [...this.#recorded.values()].some(
      ({ node, boot, backAt }) => node.boot > boot && since <= backAt,
    );
  }
}
