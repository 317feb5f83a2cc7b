/** Stores snapshots one at a time: write, sync, rename, sync the directory. */
import { assert } from '../../core/lib/assert.ts';
import type { LogIndex } from '../../core/lib/ids.ts';
import type { Bytes } from '../../core/lib/patched-bytes.ts';
import type { SnapshotMeta } from '../../core/raft/types.ts';
import type { Disk } from '../../ports/disk.ts';
import { run, wait, type Flow } from '../flow.ts';
import type { DiskGuard } from './disk-guard.ts';
import type { LogPosition } from './frame.ts';
import { snapshotFile } from './names.ts';
import { snapshotSlices } from './snapshot-file.ts';
import { storeWhole } from './whole-file.ts';

/**
 * The number of snapshots kept on disk: the newest, and the previous one in case the newest is
 * corrupt.
 */
export const SNAPSHOTS_KEPT = 2;
/** The maximum number of snapshots queued for writing. */
export const SNAPSHOTS_WAITING_MAX = 8;

interface Job {
  readonly meta: SnapshotMeta;
  readonly sections: readonly Bytes[];
  /** Whether the log will be reset to this snapshot. */
  readonly needed: boolean;
  readonly done: () => void;
}

export class SnapshotStore {
  readonly #disk: Disk;
  readonly #guard: DiskGuard;
  readonly #jobs: Job[] = [];
  #busy = false;
  #removals = 0;
  /** The stored snapshots, newest first. */
  #stored: readonly LogPosition[];

  constructor(disk: Disk, guard: DiskGuard, stored: readonly LogPosition[]) {
    this.#disk = disk;
    this.#guard = guard;
    this.#stored = stored;
  }

  /** The number of snapshot writes and removals in progress. */
  get inProgress(): number {
    return Number(this.#busy) + this.#removals;
  }

  /** Durable snapshots, newest first. */
  get stored(): readonly LogPosition[] {
    return this.#stored;
  }

  /**
   * Queues a snapshot for writing. A snapshot that is not newer than the stored ones is skipped,
   * unless `needed` is set. That exception exists because a newer stored snapshot may have come
   * from an earlier leader and never taken effect. Call this only from a callback, because `done`
   * may run synchronously.
   */
  save(meta: SnapshotMeta, sections: readonly Bytes[], needed: boolean, done: () => void): void {
    assert(this.#jobs.length < SNAPSHOTS_WAITING_MAX, 'too many snapshots are queued for writing');
    this.#jobs.push({ meta, sections, needed, done });
    this.#next();
  }

  /**
   * Removes the snapshots older than `index`. The log was reset to that index, so it cannot
   * continue from them.
   */
  removeBefore(index: LogIndex, done: () => void): void {
    this.#prune(
      this.#stored.filter((snapshot) => snapshot.index >= index),
      done,
    );
  }

  #next(): void {
    if (this.#busy || this.#guard.failed) return;
    const job = this.#jobs.shift();
    if (job === undefined) return;
    const { index, term } = job.meta;
    const isStale = job.needed
      ? this.#stored.some((stored) => stored.index === index && stored.term === term)
      : index <= (this.#stored[0]?.index ?? -1);
    if (isStale) {
      job.done();
      this.#next();
      return;
    }
    this.#busy = true;
    this.#write(job, () => {
      this.#busy = false;
      job.done();
      this.#next();
    });
  }

  #write(job: Job, done: () => void): void {
    const { index, term } = job.meta;
    const name = snapshotFile(index, term);
    const stored = (): void => {
      const others = this.#stored;
      const kept = [{ index, term }, ...others.slice(0, SNAPSHOTS_KEPT - 1)].toSorted(
        (a, b) => b.index - a.index,
      );
      this.#stored = [...kept, ...others.slice(SNAPSHOTS_KEPT - 1)];
      this.#prune(kept, () => undefined);
      done();
    };
    storeWhole(this.#disk, this.#guard, name, () => snapshotSlices(job), stored);
  }

  #prune(kept: readonly LogPosition[], done: () => void): void {
    const names = this.#stored
      .filter((snapshot) => !kept.includes(snapshot))
      .map(({ index, term }) => snapshotFile(index, term));
    this.#stored = kept;
    this.#removals += 1;
    removeFiles(this.#disk, this.#guard, names, () => {
      this.#removals -= 1;
      done();
    });
  }
}

/** Removes the files in order, then syncs the directory. */
export function removeFiles(
  disk: Disk,
  guard: DiskGuard,
  names: readonly string[],
  done: () => void,
): void {
  if (names.length === 0) done();
  else run(remove(disk, guard, names), { done });
}

function* remove(disk: Disk, guard: DiskGuard, names: readonly string[]): Flow {
  for (const name of names)
    // On a copy-on-write file system, removing a file also needs space.
    while (!(yield* guard.fits(`remove ${name}`, (done) => disk.remove(name, done))))
      yield* wait((done) => guard.whenSpace(done));
  yield* guard.done('sync folder', (done) => disk.syncFolder(done));
}
