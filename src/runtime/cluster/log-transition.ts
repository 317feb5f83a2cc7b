/**
 * Manages the previous log, which a node keeps between leaving one cell and receiving the log of
 * the next. This class decides whether to keep the old log, when to delete it, and when to restore
 * it. See src/core/raft/README.md and src/core/cell/merge/DESIGN.md.
 */
import type { CellId, NodeId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { Contact } from '../../protocol/messages.ts';
import type { CellHost } from '../cell-host.ts';
import type { NodeContext } from '../context.ts';
import type { PreviousLog } from '../storage/previous-log.ts';
import type { Beacons } from './beacons.ts';
import type { DueTakeover } from '../takeover/cut-off.ts';
import { mustYield } from '../takeover/rule.ts';

/**
 * A node deletes its previous log if the new cell's leader responds for this long but does not add
 * the node as a member.
 */
export const PREVIOUS_LOG_KEPT_MS = 60_000;

interface LogTransitionParts {
  readonly host: CellHost;
  readonly beacons: Beacons;
}

export class LogTransition {
  readonly #context: NodeContext;
  readonly #parts: () => LogTransitionParts;
  /** The members of the target cell, as its leader last listed them. */
  #members: readonly NodeId[] = [];
  /**
   * Since when the leader's replies have continuously omitted this node from the member list.
   * `#repliedAt` is the time of the latest reply.
   */
  #workerSince = Infinity;
  #repliedAt = -Infinity;
  /**
   * Whether the previous log was set aside since this process started. If it dates from before a
   * restart, the merge target's members may have changed completely.
   */
  #isFresh = false;

  constructor(context: NodeContext, parts: () => LogTransitionParts) {
    this.#context = context;
    this.#parts = parts;
  }

  /**
   * Resets this disk to a new, empty member. If the current log contains runs, it is kept as the
   * previous log.
   * @param target The cell that imported those runs; '' if unknown.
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
    const { host, beacons } = this.#parts();
    const { previous, replica } = host;
    const listed = replica?.state.lineage.divergedCells.get(target)?.absent ?? [];
    const targetNodes = [...new Set([...listed, ...beacons.votersOf(target)])];
    // The cell that this node was joining has itself been merged into another one.
    if (previous !== undefined)
      return {
        ...previous,
        target,
        targetNodes: [...new Set([...previous.targetNodes, ...targetNodes])],
      };
    if (replica === undefined || !host.holdsRuns) return undefined;
    if (mutant(this.#context.init, 'previous-log-wiped')) return undefined;
    const { cell, commitMark } = replica;
    const imported = replica.state.lineage.importedUpTo;
    return {
      cell,
      agreed: commitMark.index,
      target,
      targetNodes,
      ...(imported !== 0 && { imported }),
    };
  }

  /**
   * Handles the leader's list of members. If this node stays off the list for a long time, the cell
   * has enough replicas without it, so the previous log is deleted.
   */
  contacts(cell: CellId | '', contacts: readonly Contact[]): void {
    const { host } = this.#parts();
    if (host.previous?.target !== cell || contacts.length === 0) return;
    const { self, timing } = this.#context;
    const now = this.#context.now();
    this.#members = contacts.map(({ node }) => node);
    if (this.#members.includes(self)) this.#workerSince = Infinity;
    else if (this.#workerSince === Infinity || now - this.#repliedAt > timing.stalledMs)
      this.#workerSince = now;
    this.#repliedAt = now;
    if (now - this.#workerSince >= PREVIOUS_LOG_KEPT_MS) host.releasePrevious();
  }

  /**
   * Returns the takeover from the previous log, if the target cell is gone. Call this only after a
   * long time without a leader.
   */
  dueTakeover(cell: CellId): DueTakeover | undefined {
    const { host, beacons } = this.#parts();
    const { init } = this.#context;
    const { previous } = host;
    if (previous === undefined || beacons.leaderOf(cell) !== undefined) return undefined;
    const nodes = this.#targetNodes(previous);
    // The merge target may itself have been replaced by a takeover or merge. If another cell is
    // visible, restore the previous log and merge into that cell, which is the only way to be sure
    // that it has these runs.
    const other = beacons.bestCell(cell);
    const canMerge = other?.established === true;
    // Do not restore if no node of the merge target is known. The new cell would have no node to
    // wait for, so it would start effectful modules that may still be running there.
    if (!canMerge && (init.takeover === 'never' || nodes.length === 0)) return undefined;
    const isSecondOfTwo =
      this.#isFresh && nodes.length === 1 && previous.target !== previous.cell && !canMerge;
    // Never outrank the cell that the target's nodes have joined. All of them would have to move
    // again, which would leave other workers in this node's position, without end.
    const isSuperseded =
      canMerge && beacons.votersOf(other.id).some((node) => nodes.includes(node));
    const setting = init.takeover ?? 'two';
    const yields = mustYield({ setting, isRoaming: init.roaming === true, isSecondOfTwo });
    return { yields, awaited: nodes, perform: () => this.restore(yields, yields || isSuperseded) };
  }

  restore(yields: boolean, ranksLower = yields): void {
    const { host } = this.#parts();
    if (host.previous !== undefined)
      host.restore(yields, this.#targetNodes(host.previous), ranksLower);
  }

  #targetNodes({ target, targetNodes }: PreviousLog): NodeId[] {
    const seen = this.#parts().beacons.votersOf(target);
    const nodes = new Set([...targetNodes, ...this.#members, ...seen]);
    nodes.delete(this.#context.self);
    return [...nodes];
  }
}
