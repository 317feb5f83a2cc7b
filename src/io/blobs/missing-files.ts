/**
 * Detects blob files that were deleted externally, so that the node stops offering them to other
 * nodes. It checks a few files at a time, in rotation. As soon as one file is missing, it checks
 * all of them.
 */
import { access } from 'node:fs/promises';
import type { Cid } from '../../core/lib/ids.ts';
import { formatCount } from '../../core/text/count.ts';
import type { Observer } from '../../ports/observer.ts';
import type { Blobs } from '../../runtime/blobs/blobs.ts';
import { inParallel } from '../in-parallel.ts';
import { codeOf } from './file-operations.ts';
import type { DirectoryBlobStore } from './directory-store.ts';

/** The time between two calls of `check`. */
export const MISSING_FILES_EVERY_MS = 2000;
/** How many blobs one call of `check` samples. */
const SAMPLE_SIZE = 32;

type HeldBlobs = Pick<Blobs, 'list' | 'get' | 'discard'>;

export class MissingFiles {
  readonly #store: DirectoryBlobStore;
  readonly #blobs: HeldBlobs;
  readonly #observer: Observer;
  /** The blobs that the current rotation has not reached yet. */
  #unchecked: Cid[] = [];
  #isChecking = false;

  constructor(store: DirectoryBlobStore, blobs: HeldBlobs, observer: Observer) {
    this.#store = store;
    this.#blobs = blobs;
    this.#observer = observer;
  }

  /**
   * Checks the next few blobs for missing files. It does nothing while an earlier check is in
   * progress, and never rejects.
   */
  async check(): Promise<void> {
    if (this.#isChecking) return;
    this.#isChecking = true;
    this.#store.ensureDirectories();
    if (this.#unchecked.length === 0) this.#unchecked = this.#held();
    const sample = this.#unchecked.splice(-SAMPLE_SIZE);
    let count = await this.#discardMissing(sample);
    if (count > 0) {
      this.#unchecked = [];
      count += await this.#discardMissing(this.#held());
      this.#observer.notify({
        level: 'warn',
        event: 'blobs-missing',
        message: `${formatCount(count, 'stored file was', 'stored files were')} deleted from ${this.#store.path}. They are fetched from other nodes when needed; use \`skein blob gc\` to free disk space safely`,
        data: { count },
      });
    }
    this.#isChecking = false;
  }

  #held(): Cid[] {
    return this.#blobs.list().map(({ cid }) => cid);
  }

  /** Discards the blobs whose files are missing and returns their number. */
  async #discardMissing(cids: readonly Cid[]): Promise<number> {
    let count = 0;
    await inParallel(cids, async (cid) => {
      const blob = this.#blobs.get(cid);
      if (blob === undefined || !(await this.#isMissing(cid))) return;
      // The node itself may have removed the blob, or stored it again, while the file was being looked up.
      if (this.#blobs.get(cid) !== blob) return;
      count += 1;
      await new Promise<void>((resolve) => this.#blobs.discard(blob, resolve));
    });
    return count;
  }

  async #isMissing(cid: Cid): Promise<boolean> {
    try {
      for (const file of this.#store.filesOf(cid)) await access(file);
      return false;
    } catch (error) {
      return codeOf(error as Error) === 'ENOENT';
    }
  }
}
