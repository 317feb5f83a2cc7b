/**
 * Caches the CIDs of local files, so that a file with unchanged metadata is not hashed again. The
 * user's cache directory holds one cache file per source directory.
 */
import { createHash } from 'node:crypto';
import { mkdir, readdir, readFile, rename, rm, stat, utimes, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { Cid } from '../../core/lib/ids.ts';
import type { LocalFile } from '../../pipeline/files/source/find-source.ts';

const VERSION = 1;
/** A cache file is deleted when it has been unused for this long. */
const KEPT_MS = 30 * 86_400_000;
/**
 * A file is not cached if it changed less than this long before it was read. Timestamps have a
 * limited resolution, so a second change might leave them the same. `COARSE_TICK_MS` is for file
 * systems with a resolution of one or two seconds.
 */
const TICK_MS = 100;
const COARSE_TICK_MS = 2100;

/** The metadata by which a file counts as unchanged. */
export type FileFacts = Pick<LocalFile, 'file' | 'size' | 'modifiedMs' | 'changedMs' | 'inode'>;

/** The cache entry for one file: its size, mtime, ctime, inode and CID. */
type Seen = readonly [number, number, number, number, Cid];

export class FileHashCache {
  readonly #file: string;
  #seen = new Map<string, Seen>();
  #changed = false;

  private constructor(file: string) {
    this.#file = file;
  }

  /**
   * @param cache The directory of all cache files.
   * @param folder The source directory, or another name for the set of files.
   */
  static async of(cache: string, folder: string): Promise<FileHashCache> {
    const name = createHash('sha256').update(folder).digest('hex').slice(0, 32);
    const known = new FileHashCache(path.join(cache, `${name}.json`));
    await known.#load();
    return known;
  }

  /** Loads the cache file. An unreadable file counts as an empty cache. */
  async #load(): Promise<void> {
    try {
      const { version, files } = JSON.parse(await readFile(this.#file, 'utf8')) as {
        readonly version: number;
        readonly files: Readonly<Record<string, Seen>>;
      };
      if (version === VERSION) this.#seen = new Map(Object.entries(files));
    } catch {
      // The cache file does not exist yet, or is truncated.
    }
  }

  cidOf({ file, size, modifiedMs, changedMs, inode }: FileFacts): Cid | undefined {
    const [length, modified, changed, number, cid] = this.#seen.get(file) ?? [];
    const isSame =
      length === size && modified === modifiedMs && changed === changedMs && number === inode;
    return isSame ? cid : undefined;
  }

  /**
   * Records the CID of a file.
   * @param readAt The wall-clock time in ms at which reading began.
   */
  note({ file, size, modifiedMs, changedMs, inode }: FileFacts, cid: Cid, readAt: number): void {
    const tick = changedMs % 1000 === 0 ? COARSE_TICK_MS : TICK_MS;
    if (readAt - changedMs < tick) return;
    this.#seen.set(file, [size, modifiedMs, changedMs, inode, cid]);
    this.#changed = true;
  }

  forget(file: string): void {
    if (this.#seen.delete(file)) this.#changed = true;
  }

  /**
   * Saves the cache. Write errors are ignored, because they only slow down the next submission.
   * @param files All current files; entries for other files are dropped.
   */
  async keep(files: readonly Pick<LocalFile, 'file'>[]): Promise<void> {
    const folder = path.dirname(this.#file);
    try {
      const entries = files.flatMap(({ file }) => {
        const seen = this.#seen.get(file);
        return seen === undefined ? [] : [[file, seen] as const];
      });
      if (!this.#changed && entries.length === this.#seen.size)
        return await utimes(this.#file, new Date(), new Date());
      await mkdir(folder, { recursive: true, mode: 0o700 });
      const next = `${this.#file}.${process.pid}`;
      const text = JSON.stringify({ version: VERSION, files: Object.fromEntries(entries) });
      await writeFile(next, text, { mode: 0o600 });
      await rename(next, this.#file);
      await removeOld(folder);
    } catch {
      // The previous cache file stays in place.
    }
  }
}

async function removeOld(folder: string): Promise<void> {
  for (const name of await readdir(folder)) {
    const file = path.join(folder, name);
    if (Date.now() - (await stat(file)).mtimeMs > KEPT_MS) await rm(file, { force: true });
  }
}
