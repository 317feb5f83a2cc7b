/**
 * Tracks which bundles the supervisor has. Each is sent once, and the least recently used are
 * evicted when there are too many. The supervisor's copy can decay, so an old one is replaced.
 */
import type { FilesRef } from '../../../core/cell/spec/types.ts';
import { VERIFIED_MS } from '../../../ports/blobs.ts';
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
  /** The bundles by name, least recently used first. */
  readonly #sent = new Map<string, { readonly bytes: number; readonly sentAt: number }>();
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
    const before = this.#sent.get(name);
    if (before !== undefined && performance.now() - before.sentAt < VERIFIED_MS) {
      this.#sent.delete(name);
      this.#sent.set(name, before);
      return;
    }
    if (bundle === undefined)
      throw new Error(`the run does not contain bundle ${name.slice(0, 12)} for ${sourceName}`);
    const bytes = typeof bundle === 'string' ? Buffer.byteLength(bundle) : bundle.size;
    this.forget(name);
    this.#makeRoom(bytes);
    if (typeof bundle === 'string') this.#init.send({ hash: name }, JSON.stringify(bundle));
    else this.#init.send({ hash: name, file: this.#init.pathOf(bundle.cid) });
    this.#sent.set(name, { bytes, sentAt: performance.now() });
    this.#total += bytes;
  }

  /** Marks a bundle as possibly missing, so that the next `ensure` sends it again. */
  forget(name: string): void {
    this.#total -= this.#sent.get(name)?.bytes ?? 0;
    this.#sent.delete(name);
  }

  /** Forgets all bundles, because a new supervisor has none. */
  clear(): void {
    this.#sent.clear();
    this.#total = 0;
  }

  #makeRoom(bytes: number): void {
    const fits = (): boolean =>
      this.#sent.size < BUNDLES_MAX && this.#total + bytes <= BUNDLES_BYTES_MAX;
    if (fits()) return;
    const used = this.#init.inUse();
    for (const name of this.#sent.keys()) {
      if (fits()) return;
      if (used.has(name)) continue;
      this.forget(name);
      this.#init.send({ hash: name, drop: true });
    }
  }
}
