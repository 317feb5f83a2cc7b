/**
 * Makes disk errors fatal. After a failed write or sync the disk's contents are unknown, so nothing
 * is retried and no further callback runs. See src/runtime/storage/DESIGN.md.
 *
 * A full disk is the exception. Earlier writes are intact and the failed one was never
 * acknowledged, so it is repeated in a fresh file once there is space.
 */
import { SkeinError } from '../../errors.ts';
import type { Clock, Timer } from '../../ports/clock.ts';
import { isDiskFull, type DiskDone } from '../../ports/disk.ts';
import { wait, type Flow } from '../flow.ts';

/** The delay before retrying a write that failed because the disk was full. */
export const DISK_FULL_RETRY_MS = 250;

export class DiskGuard {
  readonly #fatal: (error: SkeinError) => void;
  readonly #clock: Pick<Clock, 'setTimer'>;
  readonly #waiting = new Set<Timer>();
  #failed = false;
  #stopped = false;
  #abandoned = 0;

  constructor(fatal: (error: SkeinError) => void, clock: Pick<Clock, 'setTimer'>) {
    this.#fatal = fatal;
    this.#clock = clock;
  }

  get failed(): boolean {
    return this.#failed;
  }

  /** Whether an operation is waiting for disk space. */
  get waits(): boolean {
    return this.#waiting.size > 0;
  }

  /**
   * The number of operations that will never complete because the disk was full and `stop`
   * cancelled their retry.
   */
  get abandoned(): number {
    return this.#abandoned;
  }

  /**
   * Returns a disk callback that calls `next` on success.
   * @param full Called instead if the disk is full.
   */
  after(operation: string, next: () => void, full?: () => void): DiskDone {
    return (error) => {
      if (this.#failed) return;
      if (error === undefined) next();
      else if (full !== undefined && isDiskFull(error)) full();
      else this.fail(operation, error);
    };
  }

  /** Waits for a disk operation. If it fails, the flow is never resumed. */
  *done(operation: string, begin: (done: DiskDone) => void): Flow {
    yield* wait((next) => begin(this.after(operation, next)));
  }

  /**
   * Waits for a disk operation, and returns false if the disk is full. Any other error is fatal.
   */
  *fits(operation: string, begin: (done: DiskDone) => void): Flow<boolean> {
    return yield* wait<boolean>((next) =>
      begin(
        this.after(
          operation,
          () => next(true),
          () => next(false),
        ),
      ),
    );
  }

  /**
   * Calls `again` after a delay, to retry a write that found the disk full. It is never called
   * after `stop`.
   */
  whenSpace(again: () => void): void {
    if (this.#stopped) {
      this.#abandoned += 1;
      return;
    }
    const timer = this.#clock.setTimer(DISK_FULL_RETRY_MS, () => {
      this.#waiting.delete(timer);
      again();
    });
    this.#waiting.add(timer);
  }

  /**
   * Abandons the operations that are waiting for disk space. Operations in flight still complete.
   */
  stop(): void {
    this.#stopped = true;
    this.#abandoned += this.#waiting.size;
    for (const timer of this.#waiting) timer.cancel();
    this.#waiting.clear();
  }

  fail(operation: string, cause: Error): void {
    if (this.#failed) return;
    this.#failed = true;
    this.#fatal(
      new SkeinError('DISK_FAILED', `${operation}: ${cause.message}`, { operation }, { cause }),
    );
  }
}
