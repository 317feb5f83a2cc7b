/**
 * What a node was at when it left its cell for another one. That one has most likely taken the runs in, and work of hours is
 * not to begin again for it: so executions go on and results are kept, until the new cell has said what they are called there.
 */
import type { CarriedClaim } from '../../core/cell/rules/carried-claims.ts';
import type { ResultItem, RunningClaim } from '../../core/cell/spec/types.ts';
import type { Fence, RunId, RunNumber } from '../../core/lib/ids.ts';

/** Ids of runs that are remembered before those are forgotten of which this node has no claim. */
const RUN_IDS_MAX = 4096;

export interface Piece<Running> {
  readonly runId: RunId;
  /** While it is executed. */
  running?: Running | undefined;
  result?: ResultItem | undefined;
}

export class Luggage<Running> {
  readonly #runIds = new Map<RunNumber, RunId>();
  #pieces = new Map<Fence, Piece<Running>>();

  /** A module of this run begins. @param claims all that this node has. */
  note(run: RunNumber, runId: RunId, claims: () => readonly RunningClaim[]): void {
    if (this.#runIds.size >= RUN_IDS_MAX) {
      const live = new Set(claims().map((claim) => claim.run));
      for (const other of this.#runIds.keys()) if (!live.has(other)) this.#runIds.delete(other);
    }
    this.#runIds.set(run, runId);
  }

  /** @param run its number in the cell that is left. */
  pack({ run, fence }: RunningClaim, what: Omit<Piece<Running>, 'runId'>): void {
    const runId = this.#runIds.get(run);
    if (runId !== undefined) this.#pieces.set(fence, { runId, ...what });
  }

  get(fence: Fence): Piece<Running> | undefined {
    return this.#pieces.get(fence);
  }

  claims(): CarriedClaim[] {
    return Array.from(this.#pieces, ([fence, { runId }]) => ({ runId, fence }));
  }

  /** Everything, which is not here any more then. */
  unpack(): ReadonlyMap<Fence, Piece<Running>> {
    const pieces = this.#pieces;
    this.#pieces = new Map();
    return pieces;
  }

  *results(): Generator<ResultItem> {
    for (const { result } of this.#pieces.values()) if (result !== undefined) yield result;
  }
}
