/**
 * Copies a live run's submitted files, logs and checkpoints, and the artifacts of its failed
 * modules. Unlike a copy round, it does not wait, has no rate limit, and lets the target evict other
 * files. It makes one attempt for each blob, and relies on audits to report what is still missing.
 */
import type { BlobRef } from '../../../core/cell/spec/files/files.ts';
import { HOLDERS_MAX } from '../../../core/cell/spec/limits.ts';
import { SUBMITTED, type BlobRoot } from '../../../core/cell/state/files/blob-refs.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import type { NodeId, RunNumber } from '../../../core/lib/ids.ts';
import { totalSize } from '../../../core/lib/total-size.ts';
import type { CopyOrder } from '../../blobs/copy-order.ts';
import type { CopyRequests } from '../../blobs/copy-requests.ts';
import { keyOf } from '../../blobs/inventory-requests.ts';
import { COPIES, COPIES_TICK_MS, LIVE_COPIES_MAX, LIVE_QUEUE_MAX } from '../../blobs/limits.ts';
import { rankedNodes } from '../../blobs/ranked-nodes.ts';
import type { NodeContext } from '../../context.ts';
import type { Routine } from '../../routine.ts';
import { isCopyDeferred } from '../copies/deferred-inputs.ts';
import type { SpreadCopies } from './spread-copies.ts';

export interface LiveCopiesInit {
  readonly context: NodeContext;
  readonly requests: Pick<CopyRequests, 'ask' | 'recentKeepers'>;
  readonly state: () => CellState;
  readonly targets: () => ReadonlySet<NodeId>;
  readonly inCopyOrder: CopyOrder;
  readonly spread: Pick<SpreadCopies, 'covers'>;
  /** Called when a copy was not made, although another attempt could succeed. */
  readonly failed: (evidence: Evidence) => void;
}

/** `presumed` holders come from the log or the submission, and `audited` ones from their replies. */
export type Evidence = 'presumed' | 'audited';

interface Wanted {
  readonly run: RunNumber;
  readonly module: number;
  readonly ref: BlobRef;
  readonly holders: readonly NodeId[];
  readonly evidence: Evidence;
  /** The total size of the blobs that were added together, so that they all go to one node. */
  readonly bytes: number;
}

interface Lane {
  /** The blobs that wait for their turn, by `keyOf`. */
  readonly due: Map<string, Wanted>;
  /** How many of its blobs are being copied. */
  open: number;
}

export class LiveCopies {
  readonly #init: LiveCopiesInit;
  readonly #routine: Routine;
  /** A search for a lost blob takes seconds, so new blobs do not wait behind those of an audit. */
  readonly #lanes: Record<Evidence, Lane> = {
    presumed: { due: new Map(), open: 0 },
    audited: { due: new Map(), open: 0 },
  };
  /** The blobs that are being copied, each with the cancel function of its request to each node. */
  readonly #open = new Map<string, Map<NodeId, () => void>>();

  constructor(init: LiveCopiesInit) {
    this.#init = init;
    this.#routine = init.context.routine(
      () => COPIES_TICK_MS,
      () => this.#step(),
    );
  }

  stop(): void {
    this.#routine.cancel();
    for (const requests of this.#open.values()) for (const cancel of requests.values()) cancel();
  }

  /** Makes two nodes store each of these roots, unless something else is responsible for it. */
  add(run: RunRecord, module: number, roots: readonly BlobRoot[], evidence: Evidence): void {
    const own = roots.filter((root) => this.#isResponsible(run, module, root));
    const bytes = totalSize(own);
    const { due } = this.#lanes[evidence];
    for (const { cid, tree, holders } of own) {
      // A request names a whole list, even if only one of its stripes lacks a copy.
      const ref = { cid, tree };
      if (this.#open.has(keyOf(ref))) continue;
      if (due.size >= LIVE_QUEUE_MAX) return this.#init.failed(evidence);
      due.set(keyOf(ref), { run: run.number, module, ref, holders, evidence, bytes });
      this.#routine.wake();
    }
  }

  /** `Copies` decides about the artifacts of other modules, because it may have to rebuild them. */
  #isResponsible(run: RunRecord, module: number, root: BlobRoot): boolean {
    const { cid, tree, isPack, isLog, isTransient } = root;
    if (module !== SUBMITTED)
      return isLog === true || isTransient === true || run.modules[module]?.phase === 'failed';
    const isSpread = tree && this.#init.spread.covers(run, cid);
    return isPack !== true && !isSpread && !isCopyDeferred(run, cid);
  }

  /** Starts the next copies. Returns whether any are still waiting. */
  #step(): boolean {
    const lanes = Object.values(this.#lanes);
    for (const lane of lanes)
      for (const [key, wanted] of lane.due) {
        if (lane.open >= LIVE_COPIES_MAX) break;
        lane.due.delete(key);
        const isWanted = !this.#open.has(key) && this.#init.state().runs.has(wanted.run);
        if (isWanted) this.#copy(key, wanted);
      }
    return lanes.some(({ due }) => due.size > 0);
  }

  #copy(key: string, wanted: Wanted): void {
    const { requests, failed } = this.#init;
    const { ref, holders } = wanted;
    const nodes = this.#nodesToAsk(wanted);
    if (nodes.length === 0) return;
    const lane = this.#lanes[wanted.evidence];
    const open = new Map<NodeId, () => void>();
    lane.open++;
    this.#open.set(key, open);
    for (const node of nodes) {
      const cancel = requests.ask({
        node,
        refs: [ref],
        holders: holders.slice(0, HOLDERS_MAX),
        check: false,
        urgent: false,
        done: (outcome) => {
          open.delete(node);
          if (open.size === 0) {
            this.#open.delete(key);
            lane.open--;
          }
          const isLost = outcome === 'missing' && holders.length === 0;
          if (outcome !== 'whole' && !isLost) failed(wanted.evidence);
        },
      });
      open.set(node, cancel);
    }
  }

  /** A holder is asked too, because it may have only some of a list's files. */
  #nodesToAsk({ run, module, ref, holders, evidence, bytes }: Wanted): NodeId[] {
    const { requests, state, targets, inCopyOrder } = this.#init;
    // The many runs of a task bring the same code.
    const confirmed = evidence === 'presumed' ? requests.recentKeepers(ref) : [];
    const present = holders.filter((node) => state().sessionOfNode.has(node));
    const candidates = targets();
    const staying = present.filter((node) => candidates.has(node));
    const holding = staying.length > 0 ? staying : present.slice(0, 1);
    const others = inCopyOrder(rankedNodes([...candidates], run, module), bytes);
    const keepers = [...new Set([...confirmed, ...holding, ...others])].slice(0, COPIES);
    return keepers.filter((node) => !confirmed.includes(node));
  }
}
