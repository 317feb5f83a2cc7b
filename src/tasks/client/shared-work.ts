/** Work that concurrent calls may share, such as the upload of a task's code. */
import { addAbortListener } from 'node:events';

export class SharedWork {
  #stop = new AbortController();
  #callers = 0;
  #abortedCallers = 0;

  /** Aborts once all callers have aborted. Each use gets its own, to which it may add listeners. */
  get signal(): AbortSignal {
    return AbortSignal.any([this.#stop.signal]);
  }

  /** Returns the result of `work`, which ends early only if no other caller is left either. */
  async join<T>(work: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    signal?.throwIfAborted();
    if (this.#stop.signal.aborted) this.#stop = new AbortController();
    let hasAborted = false;
    this.#callers++;
    const listener =
      signal &&
      addAbortListener(AbortSignal.any([signal]), () => {
        hasAborted = true;
        this.#abortedCallers++;
        this.#stopIfUnwanted();
      });
    try {
      return await work().catch((error: unknown) => {
        signal?.throwIfAborted();
        // This caller has joined work that the earlier ones had just abandoned.
        if (error instanceof Abandoned) return work();
        throw error;
      });
    } finally {
      listener?.[Symbol.dispose]();
      this.#callers--;
      if (hasAborted) this.#abortedCallers--;
      this.#stopIfUnwanted();
    }
  }

  #stopIfUnwanted(): void {
    if (this.#callers > 0 && this.#callers === this.#abortedCallers)
      this.#stop.abort(new Abandoned('All callers have aborted'));
  }
}

class Abandoned extends Error {}
