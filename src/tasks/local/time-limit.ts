/** Applies a task's `timeout` to a call in this process, which cannot be killed. */
import { timeoutText } from '../../core/cell/spec/policy.ts';

export class TimeLimit {
  readonly #timeoutMs: number;
  readonly #expiry = new AbortController();

  /** @param timeoutMs 0 means no limit. */
  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  get signal(): AbortSignal {
    return this.#expiry.signal;
  }

  /**
   * Throws if the call takes too long.
   * @param hasDirectory Such a call is awaited even then. Otherwise it would continue in the
   * program's own directory, and change the files there.
   */
  async apply<T>(call: () => Promise<T>, hasDirectory: boolean): Promise<T> {
    if (this.#timeoutMs === 0) return call();
    const abandoned = Promise.withResolvers<void>();
    const expire = (): void => {
      this.#expiry.abort(new Error(`ran longer than ${timeoutText(this.#timeoutMs)}`));
      if (!hasDirectory) abandoned.resolve();
    };
    const deadline = performance.now() + this.#timeoutMs;
    const timer = setTimeout(expire, this.#timeoutMs);
    const called = call();
    await Promise.race([Promise.allSettled([called]), abandoned.promise]);
    clearTimeout(timer);
    // A synchronous function keeps the timer from firing.
    if (performance.now() > deadline) expire();
    this.signal.throwIfAborted();
    return called;
  }
}
