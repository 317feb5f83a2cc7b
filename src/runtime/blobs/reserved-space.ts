/** The disk space that running items may still write, which no blob and no further item may take. */
import type { Fence } from '../../core/lib/ids.ts';
import type { NodeContext } from '../context.ts';
import { wait, type Flow } from '../flow.ts';

/** Measuring working directories takes at most one part in this many of the time. */
const MEASURE_REST_FACTOR = 5;

export interface Reservation {
  /** What the execution is expected to write in all, including the copies of its inputs. */
  readonly bytes: number;
  /** The most that it is known to have written. */
  writtenBytes: number;
}

export class ReservedSpace {
  readonly #context: NodeContext;
  readonly #reservations = new Map<Fence, Reservation>();
  #nextMeasureAt = -Infinity;

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** It errs on the high side, because the free space may already lack what was written lately. */
  get bytes(): number {
    let sum = 0;
    for (const { bytes, writtenBytes } of this.#reservations.values())
      sum += Math.max(0, bytes - writtenBytes);
    return sum;
  }

  add(fence: Fence, reservation: Reservation): void {
    this.#reservations.set(fence, reservation);
  }

  delete(fence: Fence): void {
    this.#reservations.delete(fence);
  }

  /**
   * Finds out what the executions have written.
   * @param measureDisk Runs before that takes effect, so that no byte counts as neither written nor reserved.
   */
  *measure(measureDisk: () => Flow): Flow {
    const context = this.#context;
    const { executor } = context.ports;
    const startedAt = context.now();
    if (this.#reservations.size === 0 || startedAt < this.#nextMeasureAt) return;
    const used = yield* wait<ReadonlyMap<Fence, number>>((done) => executor.diskUse(done));
    this.#nextMeasureAt = startedAt + MEASURE_REST_FACTOR * (context.now() - startedAt);
    yield* measureDisk();
    for (const [fence, reservation] of this.#reservations)
      reservation.writtenBytes = Math.max(reservation.writtenBytes, used.get(fence) ?? 0);
  }
}
