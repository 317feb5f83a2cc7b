/**
 * Shares the free space of the user's disk between downloads and the originals of files that items
 * have edited in place. An original is kept until the command ends, in case another item writes the
 * same file, but only while there is space.
 */
import { rmSync, statfsSync } from 'node:fs';
import { diskSpaceFromStatfs } from '../../../../io/disk/disk-space.ts';
import { tryOr } from '../../../../errors.ts';
import { isDiskFull, isOverQuota } from '../../../../ports/disk.ts';
import { line, type CliIo } from '../../../io.ts';

/** Free space that originals never take, as a share of the disk and at most. */
const RESERVE_SHARE = 0.02;
const RESERVE_BYTES_MAX = 1024 * 1024 * 1024;
/** Their share of the free space once the nodes are short of it, because one may be on this disk. */
const STREAMING_SHARE = 0.25;

/** Whether a result could not be saved because the user's disk is full. */
export function isOutOfSpace(error: unknown): boolean {
  return error instanceof Error && (isDiskFull(error) || isOutOfSpace(error.cause));
}

/** Says what is wrong with a disk, such as "is full", for an error that `isOutOfSpace` accepts. */
export function outOfSpaceText(error: unknown): string {
  if (isOverQuota(error)) return 'is over its quota';
  return error instanceof Error ? outOfSpaceText(error.cause) : 'is full';
}

export interface LocalSpaceInit {
  readonly io: CliIo;
  /** A directory on the disk that has the downloads and the originals. */
  readonly home: string;
  /** Makes the replacements of the originals durable. */
  readonly sync: () => Promise<void>;
}

export class LocalSpace {
  readonly #init: LocalSpaceInit;
  /** The sizes of the originals by their paths, oldest first. */
  readonly #originals = new Map<string, number>();
  /** The downloads in progress. Each ends when its files are in place. */
  readonly #downloads = new Set<Promise<unknown>>();
  #originalBytes = 0;
  #downloadBytes = 0;
  #dropping: Promise<unknown> = Promise.resolve();
  #hasDropped = false;
  isStreaming = false;

  constructor(init: LocalSpaceInit) {
    this.#init = init;
  }

  addOriginal(file: string, size: number): void {
    this.#originals.set(file, size);
    this.#originalBytes += size;
  }

  /**
   * Calls `save` for as many entries at a time as fit. On a disk that is nearly full, downloads
   * would otherwise take all the space before any of them could replace a file and free some. An
   * error does not keep the other entries from being tried.
   */
  async inPortions<T>(
    entries: readonly T[],
    sizeOf: (entry: T) => number,
    save: (portion: T[]) => Promise<void>,
  ): Promise<void> {
    const errors: unknown[] = [];
    for (let next = 0; next < entries.length;) {
      const needed = sizeOf(entries[next]!);
      while (this.#downloads.size > 0 && needed > Math.max(0, this.#unclaimed()))
        await Promise.race(this.#downloads);
      const portion = [entries[next++]!];
      const bytesMax = Math.max(needed, this.#unclaimed() / 2);
      let bytes = needed;
      for (; next < entries.length && bytes + sizeOf(entries[next]!) <= bytesMax; next++) {
        portion.push(entries[next]!);
        bytes += sizeOf(entries[next]!);
      }
      this.#downloadBytes += bytes;
      const download = this.dropOriginals()
        .then(() => save(portion))
        .catch((error: unknown) => void errors.push(error))
        .finally(() => {
          this.#downloadBytes -= bytes;
          this.#downloads.delete(download);
        });
      this.#downloads.add(download);
      await download;
    }
    if (errors.length > 0) throw errors[0];
  }

  /** Deletes the oldest originals, as far as the downloads in progress need their space. */
  dropOriginals(): Promise<void> {
    const dropping = this.#dropping.then(() => this.#drop());
    this.#dropping = dropping.catch(() => undefined);
    return dropping;
  }

  async #drop(): Promise<void> {
    if (this.#originalBytes === 0) return;
    const bytesMax = Math.max(0, (this.isStreaming ? STREAMING_SHARE : 1) * this.#unclaimed());
    if (this.#originalBytes <= bytesMax) return;
    const earlier = [...this.#originals];
    await this.#init.sync();
    for (const [file, size] of earlier) {
      if (this.#originalBytes <= bytesMax) break;
      rmSync(file, { force: true });
      this.#originals.delete(file);
      this.#originalBytes -= size;
    }
    if (!this.#hasDropped)
      line(
        this.#init.io.stderr,
        'skein: this disk has no space to keep the originals of all edited files until the end; if two items write the same file, its original may be gone',
      );
    this.#hasDropped = true;
  }

  /** Returns the space that is free or holds originals, and that no download has claimed. */
  #unclaimed(): number {
    const disk = tryOr(() => diskSpaceFromStatfs(statfsSync(this.#init.home)), undefined);
    // Some network file systems report no size.
    if (disk === undefined || disk.total === 0) return Infinity;
    const reserve = Math.min(RESERVE_BYTES_MAX, RESERVE_SHARE * disk.total);
    return disk.free - reserve + this.#originalBytes - this.#downloadBytes;
  }
}
