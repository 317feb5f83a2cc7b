/**
 * Manages a node's log between leaving one cell and receiving the log of the next: whether the old
 * log is kept, when a node that gets no new log may remove it, and when the node continues from it.
 * See docs/internals/raft.md and docs/internals/merges.md.
 */
import type { CellId, NodeId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { Contact } from '../../protocol/messages.ts';
import type { CellHost } from '../cell-host.ts';
import type { NodeContext } from '../context.ts';
import type { PreviousLog } from '../storage/previous-log.ts';
import type { Discovery } from './discovery.ts';
import { MERGE_LEVEL } from './merge-source.ts';

/**
 * A node removes its previous log once the new cell's leader has been responding for this long
 * without making it a member.
 */
export const PREVIOUS_LOG_KEPT_MS = 60_000;

interface TransitParts {
  readonly host: CellHost;
  readonly discovery: Discovery;
}

export class LogTransition {
  readonly #context: NodeContext;
  readonly #parts: () => TransitParts;
  /** The members of the target cell, as its leader last listed them. */
  #members: readonly NodeId[] = [];
  /**
   * When the current unbroken series of leader replies that omit this node from the members
   * started. `#answeredAt` is the time of the latest reply.
   */
  #workerSince = Infinity;
  #answeredAt = -Infinity;
  /**
   * Whether this process set the log aside itself. After a restart, the target cell's membership
   * may have changed completely.
   */
  #isFresh = false;

  constructor(context: NodeContext, parts: () => TransitParts) {
    this.#context = context;
    this.#parts = parts;
  }

  /**
   * Makes this disk a new member, keeping its log if it has runs.
   * @param target The cell that has those runs; '' if unknown.
   */
  leave(target: CellId | '', done: () => void): void {
    const { host } = this.#parts();
    if (host.busy) return;
    this.#members = [];
    this.#workerSince = Infinity;
    this.#isFresh ||= host.previous === undefined;
    host.renewStorage(done, target === '' ? undefined : this.#toKeep(target));
  }

  #toKeep(target: CellId): PreviousLog | undefined {
    const { host, discovery } = this.#parts();
    const { previous, replica } = host;
    const listed = replica?.state.lineage.divergedCells.get(target)?.absent ?? [];
    const targetNodes = [...new Set([...listed, ...discovery.votersOf(target)])];
    // The cell that this node was joining has itself been merged into another one.
    if (previous !== undefined)
      return {
        ...previous,
        target,
        targetNodes: [...new Set([...previous.targetNodes, ...targetNodes])],
      };
    if (replica === undefined || !host.holdsRuns || replica.levelInLog < MERGE_LEVEL)
      return undefined;
    if (mutant(this.#context.init, 'previous-log-wiped')) return undefined;
    return { cell: replica.cell, agreed: replica.commitMark.index, target, targetNodes };
  }

  /** Handles the leader's list of members. A cell that gives this node no log for long has enough copies without it. */
  contacts(cell: CellId | '', contacts: readonly Contact[]): void {
    const { host } = this.#parts();
    if (host.previous?.target !== cell || contacts.length === 0) return;
    const { self, timing } = this.#context;
    const now = this.#context.now();
    this.#members = contacts.map(({ node }) => node);
    if (this.#members.includes(self)) this.#workerSince = Infinity;
    else if (this.#workerSince === Infinity || now - this.#answeredAt > timing.stalledMs)
      this.#workerSince = now;
    this.#answeredAt = now;
    if (now - this.#workerSince >= PREVIOUS_LOG_KEPT_MS) host.releasePrevious();
  }

  /**
   * Continues from the previous log if the target cell is gone.
   * @param silentMs The time since the last contact with a leader.
   */
  tick(cell: CellId, silentMs: number): void {
    const { host, discovery } = this.#parts();
    const { init, timing } = this.#context;
    const { previous } = host;
    if (previous === undefined || silentMs <= timing.stalledMs) return;
    if (discovery.leaderOf(cell) !== undefined) return;
    const nodes = this.#targetNodes(previous);
    // The target may have been taken over or merged. A merge is the only way to be sure that the
    // other cell has these runs.
    const canMerge = discovery.bestCell(cell)?.established === true;
    // Without any node to wait for, nothing would hold back effectful modules.
    if (!canMerge && (init.takeover === 'never' || nodes.length === 0)) return;
    const isSecondOfTwo =
      this.#isFresh && nodes.length === 1 && previous.target !== previous.cell && !canMerge;
    this.restore(init.takeover !== 'always' && !isSecondOfTwo);
  }

  restore(yields: boolean): void {
    const { host } = this.#parts();
    if (host.previous !== undefined) host.restore(yields, this.#targetNodes(host.previous));
  }

  #targetNodes({ target, targetNodes }: PreviousLog): NodeId[] {
    const seen = this.#parts().discovery.votersOf(target);
    const nodes = new Set([...targetNodes, ...this.#members, ...seen]);
    nodes.delete(this.#context.self);
    return [...nodes];
  }
}
