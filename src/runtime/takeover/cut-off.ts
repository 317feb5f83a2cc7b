/**
 * A member without a quorum that would leave its runs to the other side is cut off. It founds no
 * cell until a client wants to write, so it usually rejoins through Raft, with nothing to merge.
 * Meanwhile it answers reads from its own log. See src/runtime/takeover/DESIGN.md.
 */
import { absentNodes } from '../../core/cell/rules/partitions/diverged-cells.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import type { CellId, LogIndex, NodeId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { Config } from '../../core/raft/types.ts';
import type { NodeContext } from '../context.ts';
import { WorkerDesk } from '../../features/http-workers/runtime/desk.ts';
import type { Beacons } from '../cluster/beacons.ts';

/** What a cut-off member knows. A cell that it founds starts from the same state. */
export interface LastKnown {
  readonly state: CellState;
  readonly config: Config;
  /** The last entry that is known to be committed. */
  readonly agreed: LogIndex;
}

export interface DueTakeover {
  /** Whether the new cell would leave the existing runs to the other side. */
  readonly yields: boolean;
  /** The other nodes that could lead the cell that this node is waiting for. */
  readonly awaited: readonly NodeId[];
  perform(): void;
}

export interface CutOffHooks {
  beacons(): Beacons;
  cell(): CellId | '';
  /** `done` receives undefined if the log is unreadable. */
  readLastKnown(done: (known: LastKnown | undefined) => void): void;
  /** Called when `known` has changed. */
  changed(): void;
}

interface Wait {
  takeover: DueTakeover;
  /** Undefined while the log is being read. */
  served?: { readonly known: LastKnown; readonly workers: WorkerDesk };
}

export class CutOff {
  readonly #context: NodeContext;
  readonly #hooks: CutOffHooks;
  #wait: Wait | undefined;

  constructor(context: NodeContext, hooks: CutOffHooks) {
    this.#context = context;
    this.#hooks = hooks;
  }

  get isWaiting(): boolean {
    return this.#wait !== undefined;
  }

  /** The state that reads are answered from; undefined unless this node is cut off. */
  get known(): LastKnown | undefined {
    return this.#wait?.served?.known;
  }

  /** Answers the calls of HTTP workers. A call that has something to write founds the cell. */
  get workers(): WorkerDesk | undefined {
    return this.#wait?.served?.workers;
  }

  /** The nodes on the other side, which may be continuing the runs. */
  get absent(): NodeId[] {
    const earlier = this.known === undefined ? [] : absentNodes(this.known.state);
    const nodes = new Set([...(this.#wait?.takeover.awaited ?? []), ...earlier]);
    return [...nodes].filter((node) => !this.#isVisible(node));
  }

  /** Performs a takeover, unless it yields and nobody needs it yet. Call this at each tick. */
  consider(takeover: DueTakeover): void {
    if (!takeover.yields || this.#isNeededByNodes(takeover)) return takeover.perform();
    if (this.#wait === undefined) return this.#begin({ takeover });
    this.#wait.takeover = takeover;
    this.workers?.polls.expire();
  }

  /** Performs the postponed takeover, if there is one, because a client wants to write. */
  demand(): void {
    if (!mutant(this.#context.init, 'write-founds-no-cell')) this.#wait?.takeover.perform();
  }

  end(): void {
    const served = this.#wait?.served;
    this.#wait = undefined;
    if (served === undefined) return;
    served.workers.stop();
    this.#hooks.changed();
  }

  /** Returns a cut-off member of this node's cell, or ''. All nodes on one side choose the same. */
  visibleMember(): NodeId | '' {
    let lowest: NodeId | '' = '';
    for (const { beacon } of this.#hooks.beacons().nodes()) {
      const { node, cell } = beacon;
      if (cell?.cutOff !== true || cell.id !== this.#hooks.cell()) continue;
      const isUsable = this.#isVisible(node) && this.#context.isConnected(node);
      if (isUsable && (lowest === '' || node < lowest)) lowest = node;
    }
    return lowest;
  }

  #begin(wait: Wait): void {
    this.#wait = wait;
    this.#hooks.readLastKnown((known) => {
      if (this.#wait !== wait) return;
      // The takeover reports the damage.
      if (known === undefined) return wait.takeover.perform();
      wait.served = { known, workers: this.#newDesk(known.state) };
      this.#context.note(
        'warn',
        'cut-off',
        'this node is cut off from the other voters; it accepts new runs, and leaves earlier runs and schedules to them',
      );
      this.#hooks.changed();
    });
  }

  /** Whether no awaited node is missing, or a visible node depends on this one having a leader. */
  #isNeededByNodes({ awaited }: DueTakeover): boolean {
    if (mutant(this.#context.init, 'minority-founds-at-once')) return true;
    if (awaited.every((node) => this.#isVisible(node))) return true;
    const beacons = this.#hooks.beacons();
    for (const known of beacons.nodes()) {
      if (!beacons.isFresh(known)) continue;
      const { cell } = known.beacon;
      // Only a leader can merge with another cell, or admit a node that has none.
      if (cell?.id !== this.#hooks.cell()) return true;
    }
    return false;
  }

  #isVisible(node: NodeId): boolean {
    const beacons = this.#hooks.beacons();
    const known = beacons.node(node);
    return known !== undefined && beacons.isFresh(known);
  }

  #newDesk(state: CellState): WorkerDesk {
    const context = this.#context;
    const now = (): number => Math.max(state.now, context.ports.clock.wall());
    // The caller repeats a call that gets no answer, and then reaches the new leader.
    const write = (_what: unknown, done?: (answer: undefined) => void): void =>
      context.defer(() => {
        this.demand();
        done?.(undefined);
      });
    return new WorkerDesk({
      context,
      replica: {
        state,
        propose: write,
        stamp: now,
        get logNow(): number {
          return now();
        },
      },
      record: write,
      foundCell: () => context.defer(() => this.demand()),
      couldKeep: () => [],
      planSoon: () => undefined,
    });
  }
}
