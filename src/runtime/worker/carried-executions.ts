/**
 * Holds a node's executions and results while the node moves from one cell to another. The new cell
 * has probably imported their runs, and hours of work should not be repeated. They are kept until
 * the new cell has mapped them to its own run numbers.
 */
import type { CarriedClaim } from '../../core/cell/rules/partitions/carried-claims.ts';
import type { ResultItem, RunningClaim } from '../../core/cell/spec/types.ts';
import type { Fence, RunId, RunNumber } from '../../core/lib/ids.ts';

/** When this many run IDs are remembered, those without a claim on this node are dropped. */
const RUN_IDS_MAX = 4096;

export interface CarriedExecution<Running> {
  readonly runId: RunId;
  /** Set while the execution is running. */
  running?: Running | undefined;
  result?: ResultItem | undefined;
}

export class CarriedExecutions<Running> {
  readonly #runIds = new Map<RunNumber, RunId>();
  #pieces = new Map<Fence, CarriedExecution<Running>>();

  /**
   * Remembers a run's ID when one of its modules starts.
   * @param claims Returns all of this node's claims.
   */
  note(run: RunNumber, runId: RunId, claims: () => readonly RunningClaim[]): void {
    if (this.#runIds.size >= RUN_IDS_MAX) {
      const live = new Set(claims().map((claim) => claim.run));
      for (const other of this.#runIds.keys()) if (!live.has(other)) this.#runIds.delete(other);
    }
    this.#runIds.set(run, runId);
  }

  /** Adds an execution or result. The claim's `run` is its number in the cell being left. */
  pack({ run, fence }: RunningClaim, what: Omit<CarriedExecution<Running>, 'runId'>): void {
    const runId = this.#runIds.get(run);
    if (runId !== undefined) this.#pieces.set(fence, { runId, ...what });
  }

  get(fence: Fence): CarriedExecution<Running> | undefined {
    return this.#pieces.get(fence);
  }

  delete(fence: Fence): void {
    this.#pieces.delete(fence);
  }

  claims(): CarriedClaim[] {
    return Array.from(this.#pieces, ([fence, { runId }]) => ({ runId, fence }));
  }

  /** Removes and returns everything that is carried. */
  unpack(): ReadonlyMap<Fence, CarriedExecution<Running>> {
    const pieces = this.#pieces;
    this.#pieces = new Map();
    return pieces;
  }

  *results(): Generator<ResultItem> {
    for (const { result } of this.#pieces.values()) if (result !== undefined) yield result;
  }
}
