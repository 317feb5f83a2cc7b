/**
 * Syncs large files periodically while they are being written. This keeps the final sync short, and
 * limits the dirty data that a sync of the Raft log may have to wait for.
 */
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import type { BlobDone } from '../../ports/blobs.ts';

/** A new sync starts once this many bytes have been written since the previous sync began. */
const SYNC_AHEAD_BYTES = 8 * 1024 * 1024;

interface Growing {
  unsynced: number;
  syncing: boolean;
  /** The first sync error. It is saved because the kernel reports it only once. */
  failure: Error | undefined;
  /** The callback that waits for the sync in progress. */
  end: BlobDone | undefined;
}

export class SyncAhead {
  readonly #sync: (name: string, done: BlobDone) => void;
  readonly #files = new Map<string, Growing>();

  /** @param sync Calls back once everything written so far is on disk. */
  constructor(sync: (name: string, done: BlobDone) => void) {
    this.#sync = sync;
  }

  written(name: string, bytes: number): void {
    const file = getOrCreate(this.#files, name, () => ({
      unsynced: 0,
      syncing: false,
      failure: undefined,
      end: undefined,
    }));
    file.unsynced += bytes;
    if (file.syncing || file.unsynced < SYNC_AHEAD_BYTES) return;
    file.syncing = true;
    file.unsynced = 0;
    const growing = file;
    this.#sync(name, (error) => {
      growing.syncing = false;
      growing.failure ??= error;
      growing.end?.(error);
    });
  }

  /**
   * Finishes a file.
   * @param done Called when the whole file is on disk, or with the first error of any of its syncs.
   */
  end(name: string, done: BlobDone): void {
    const file = this.#files.get(name);
    this.forget(name);
    let open = 1;
    let found = file?.failure;
    const synced: BlobDone = (error) => {
      found ??= error;
      if (--open === 0) done(found);
    };
    if (file?.syncing === true) {
      open++;
      file.end = synced;
    }
    this.#sync(name, synced);
  }

  /** Stops tracking a file. */
  forget(name: string): void {
    this.#files.delete(name);
  }
}
