/**
 * Remembers each run's origin: the node that received its submitted files. The log does not record
 * it, so a later leader does not know it.
 */
import { isTemporary } from '../../../core/cell/rules/joined-nodes.ts';
import { listedFile } from '../../../core/cell/state/foreach.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../../core/cell/state/state.ts';
import { trimOldest } from '../../../core/lib/collections/trim-oldest.ts';
import type { NodeId } from '../../../core/lib/ids.ts';

/** The maximum number of submissions that are remembered until their runs are recorded. */
const SUBMISSIONS_MAX = 10_000;

export class Origins {
  readonly #state: () => CellState;
  /** The nodes that have forwarded submissions, by request key. */
  readonly #accepting = new Map<string, NodeId>();
  /** Temporary nodes are left out, because their copies do not last. */
  readonly #origins = new WeakMap<RunRecord, NodeId>();

  constructor(state: () => CellState) {
    this.#state = state;
  }

  /** Notes the node that has the files of a run that is about to be submitted. */
  acceptedBy(requestKey: string, node: NodeId): void {
    this.#accepting.set(requestKey, node);
    trimOldest(this.#accepting, SUBMISSIONS_MAX);
  }

  /**
   * Records the origin of a run, and returns it even if it is temporary.
   * @param node The default is the node that accepted the run.
   */
  record(run: RunRecord, node = this.#accepting.get(run.requestKey)): NodeId | undefined {
    this.#accepting.delete(run.requestKey);
    if (node !== undefined && !isTemporary(this.#state(), node)) this.#origins.set(run, node);
    return node;
  }

  ofRun(run: RunRecord): NodeId | undefined {
    return this.#origins.get(run);
  }

  /** Returns the node that probably received a run's files. A later leader knows only the reader. */
  likelyOf(run: RunRecord): NodeId | undefined {
    const known = this.#origins.get(run) ?? this.#accepting.get(run.requestKey);
    return known ?? (run.spec.readerNode as NodeId | undefined);
  }

  /** Returns the node that received an item's submitted file, if it is known and online. */
  ofItem(module: ModuleRecord): NodeId | undefined {
    const file = module.item === -1 ? undefined : listedFile(module);
    if (file === undefined || file.producer !== undefined || file.files.share !== undefined)
      return undefined;
    const origin = this.#origins.get(module.run);
    return origin !== undefined && this.#state().sessionOfNode.has(origin) ? origin : undefined;
  }
}
