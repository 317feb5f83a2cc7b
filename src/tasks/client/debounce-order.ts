/**
 * Makes the last call with a `debounce` key win. The cluster keeps the job that it accepts last, and
 * requests overtake each other. So the newest job waits for the earlier ones, whose own order does
 * not matter.
 */
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';

interface Calls {
  unfinished: number;
  /** Ends the wait of the newest call, if it still waits. */
  releaseNewest?: () => void;
}

export class DebounceOrder {
  readonly #byKey = new Map<string, Calls>();

  /** @param name The name of the task or its trigger. */
  async send<T>(name: string, debounce: string | undefined, send: () => Promise<T>): Promise<T> {
    if (debounce === undefined) return send();
    const key = JSON.stringify([name, debounce]);
    const calls = getOrCreate(this.#byKey, key, (): Calls => ({ unfinished: 0 }));
    calls.releaseNewest?.();
    calls.unfinished++;
    if (calls.unfinished > 1) await new Promise<void>((release) => (calls.releaseNewest = release));
    try {
      return await send();
    } finally {
      calls.unfinished--;
      if (calls.unfinished === 1) calls.releaseNewest?.();
      if (calls.unfinished === 0) this.#byKey.delete(key);
    }
  }
}
