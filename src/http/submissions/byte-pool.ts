/** A fixed budget of bytes that requests reserve in order of arrival. */
import { SUBMISSION_WAIT_MS_MAX } from '../../io/submissions/limits.ts';

interface Waiter {
  readonly bytes: number;
  readonly settle: (isGranted: boolean) => void;
}

export class BytePool {
  #free: number;
  readonly #waiters = new Set<Waiter>();

  constructor(bytes: number) {
    this.#free = bytes;
  }

  get hasWaiters(): boolean {
    return this.#waiters.size > 0;
  }

  /** Resolves to false if the bytes did not become available in time. Nothing is reserved in that case. */
  reserve(bytes: number): Promise<boolean> {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const timer = setTimeout(() => {
      waiter.settle(false);
      this.#grant();
    }, SUBMISSION_WAIT_MS_MAX).unref();
    const waiter: Waiter = {
      bytes,
      settle: (isGranted) => {
        clearTimeout(timer);
        this.#waiters.delete(waiter);
        resolve(isGranted);
      },
    };
    this.#waiters.add(waiter);
    this.#grant();
    return promise;
  }

  release(bytes: number): void {
    this.#free += bytes;
    this.#grant();
  }

  #grant(): void {
    for (const waiter of this.#waiters) {
      if (waiter.bytes > this.#free) return;
      this.#free -= waiter.bytes;
      waiter.settle(true);
    }
  }
}
