/**
 * Tracks which bundles the supervisor has. Each is sent once, and the least recently used are
 * evicted when there are too many.
 */
import type { FilesRef } from '../../../core/cell/spec/types.ts';
import { BUNDLES_BYTES_MAX, BUNDLES_MAX } from '../../shared/limits.ts';
import type { RunnerTools } from '../driver.ts';
import type { BundleHead } from './messages.ts';

export interface SentBundlesInit {
  readonly send: (head: BundleHead, body?: string) => void;
  readonly pathOf: RunnerTools['pathOf'];
  /**
   * Returns the bundles of unfinished executions. They are never evicted, because a process may
   * still have to load them.
   */
  readonly inUse: () => ReadonlySet<string>;
}

export class SentBundles {
  readonly #init: SentBundlesInit;
  /** The size of each bundle by name, least recently used first. */
  readonly #bytes = new Map<string, number>();
  #total = 0;

  constructor(init: SentBundlesInit) {
    this.#init = init;
  }

  /**
   * Sends a bundle unless the supervisor has it.
   * @param bundle The source text or blob that the run has under this name.
   * @param sourceName The user's file name, for error messages.
   */
  ensure(name: string, bundle: string | FilesRef | undefined, sourceName: string): void {
    const before = this.#bytes.get(name);
    if (before !== undefined) {
      this.#bytes.delete(name);
      this.#bytes.set(name, before);
      return;
    }
    if (bundle === undefined)
      throw new Error(`the run does not contain bundle ${name.slice(0, 12)} for ${sourceName}`);
    const bytes = typeof bundle === 'string' ? Buffer.byteLength(bundle) : bundle.size;
    this.#makeRoom(bytes);
    if (typeof bundle === 'string') this.#init.send({ hash: name }, JSON.stringify(bundle));
    else this.#init.send({ hash: name, file: this.#init.pathOf(bundle.cid) });
    this.#bytes.set(name, bytes);
    this.#total += bytes;
  }

  /** Marks a bundle as possibly missing, so that the next `ensure` sends it again. */
  forget(name: string): void {
    this.#total -= this.#bytes.get(name) ?? 0;
    this.#bytes.delete(name);
  }

  /** Forgets all bundles, because a new supervisor has none. */
  clear(): void {
    this.#bytes.clear();
    this.#total = 0;
  }

  #makeRoom(bytes: number): void {
    const fits = (): boolean =>
      this.#bytes.size < BUNDLES_MAX && this.#total + bytes <= BUNDLES_BYTES_MAX;
    if (fits()) return;
    const used = this.#init.inUse();
    for (const name of this.#bytes.keys()) {
      if (fits()) return;
      if (used.has(name)) continue;
      this.forget(name);
      this.#init.send({ hash: name, drop: true });
    }
  }
}
