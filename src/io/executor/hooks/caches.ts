/** The caches of one execution in the supervisor: unpacked before it begins, packed when it has ended. */
import { packCache, unpackCache } from '../workdir/cache-archive.ts';
import type { CacheHead, CachedHead } from '../shared/messages.ts';

export class JobCaches {
  readonly #caches: readonly CacheHead[];
  readonly #archive: string;
  readonly #cached: (cached: CachedHead) => void;
  readonly #hurry = new AbortController();
  /** Position of the one that could not be unpacked. */
  #broken = -1;

  /** @param archive path of what is packed; a number is put behind it. */
  constructor(caches: readonly CacheHead[], archive: string, cached: (cached: CachedHead) => void) {
    this.#caches = caches;
    this.#archive = archive;
    this.#cached = cached;
  }

  get count(): number {
    return this.#caches.length;
  }

  /** For the command, once they are in place. */
  get variables(): Readonly<Record<string, string>> {
    if (this.count === 0) return {};
    return { SKEIN_CACHE_HIT: String(this.#broken === -1 && this.#caches.every(({ hit }) => hit)) };
  }

  /** @returns false when one could not be unpacked: some of it may be there. Throws what `over` was aborted with. */
  async place(work: string, over: AbortSignal): Promise<boolean> {
    for (const [cache, { archive }] of this.#caches.entries()) {
      if (archive === '') continue;
      try {
        await unpackCache(work, archive, over);
      } catch (error) {
        over.throwIfAborted();
        const why = error instanceof Error ? error.message : String(error);
        this.#cached({ cache, archive: '', problem: `it could not be unpacked: ${why}` });
        this.#broken = cache;
        return false;
      }
    }
    return true;
  }

  /** @param ok whether the execution has succeeded. Never rejects. */
  async keep(work: string, ok: boolean): Promise<void> {
    for (const [cache, { paths, hit, keep }] of this.#caches.entries()) {
      if (hit && cache !== this.#broken) continue;
      if (keep === undefined || (keep !== 'always' && (keep === 'on_success') !== ok)) continue;
      const archive = `${this.#archive}-${cache}`;
      const problem = await packCache(work, paths, archive, this.#hurry.signal);
      this.#cached({ cache, archive: problem === '' ? archive : '', problem });
    }
  }

  hurry(): void {
    this.#hurry.abort();
  }
}
