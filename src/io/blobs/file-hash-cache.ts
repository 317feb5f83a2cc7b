/**
 * Caches the CIDs of local files and the variables that they mention, so that a file with unchanged
 * metadata is not read again. The user's cache directory holds one cache file per source directory.
 */
import { createHash } from 'node:crypto';
import { mkdir, readdir, readFile, rename, rm, stat, utimes, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { Cid } from '../../core/lib/ids.ts';
import type { LocalFile } from '../../pipeline/files/source/find-source.ts';
import {
  SEARCHED_VARIABLES,
  type KnownMentions,
  type Mentions,
} from '../../pipeline/files/source/variable-mentions.ts';
import { wasSettled } from '../disk/settled-files.ts';

const VERSION = 1;
/** The mentions in a cache file count only if it names the same variables. */
const SEARCHED = SEARCHED_VARIABLES.join(' ');
/** A cache file is deleted when it has been unused for this long. */
const KEPT_MS = 30 * 86_400_000;

/** The metadata by which a file counts as unchanged. */
export type FileFacts = Pick<LocalFile, 'file' | 'size' | 'modifiedMs' | 'changedMs' | 'inode'>;

/** The cache entry for one file: its size, mtime, ctime, inode and CID, and any mentions. */
type Seen = readonly [number, number, number, number, Cid, Mentions?];

export class FileHashCache implements KnownMentions {
  readonly #file: string;
  readonly #seen = new Map<string, Seen>();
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
      const { version, searched, files } = JSON.parse(await readFile(this.#file, 'utf8')) as {
        readonly version: number;
        readonly searched?: string;
        readonly files: Readonly<Record<string, Seen>>;
      };
      if (version !== VERSION) return;
      for (const [file, seen] of Object.entries(files))
        this.#seen.set(file, searched === SEARCHED ? seen : withoutMentions(seen));
    } catch {
      // The cache file does not exist yet, or is truncated.
    }
  }

  #entryOf({ file, size, modifiedMs, changedMs, inode }: FileFacts): Seen | undefined {
    const seen = this.#seen.get(file);
    const [length, modified, changed, number] = seen ?? [];
    const isSame =
      length === size && modified === modifiedMs && changed === changedMs && number === inode;
    return isSame ? seen : undefined;
  }

  cidOf(file: FileFacts): Cid | undefined {
    return this.#entryOf(file)?.[4];
  }

  mentionsOf(file: FileFacts): Mentions | undefined {
    return this.#entryOf(file)?.[5];
  }

  /** Adds to the entry of a file. One that has changed too recently to have an entry gets none. */
  noteMentions(file: FileFacts, mentions: Mentions): void {
    const seen = this.#entryOf(file);
    if (seen === undefined) return;
    this.#seen.set(file.file, [...withoutMentions(seen), mentions]);
    this.#changed = true;
  }

  /**
   * Records the CID of a file.
   * @param readAt The wall-clock time in ms at which reading began.
   */
  note({ file, size, modifiedMs, changedMs, inode }: FileFacts, cid: Cid, readAt: number): void {
    if (!wasSettled(changedMs, readAt)) return;
    this.#seen.set(file, [size, modifiedMs, changedMs, inode, cid]);
    this.#changed = true;
  }

  forget(file: string): void {
    if (this.#seen.delete(file)) this.#changed = true;
  }

  /** Saves all entries, if any has changed. */
  async save(): Promise<void> {
    if (this.#changed) await this.keep(Array.from(this.#seen.keys(), (file) => ({ file })));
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
      const text = JSON.stringify({
        version: VERSION,
        searched: SEARCHED,
        files: Object.fromEntries(entries),
      });
      await writeFile(next, text, { mode: 0o600 });
      await rename(next, this.#file);
      await removeOld(folder);
    } catch {
      // The previous cache file stays in place.
    }
  }
}

function withoutMentions([size, modifiedMs, changedMs, inode, cid]: Seen) {
  return [size, modifiedMs, changedMs, inode, cid] as const;
}

async function removeOld(folder: string): Promise<void> {
  for (const name of await readdir(folder)) {
    const file = path.join(folder, name);
    if (Date.now() - (await stat(file)).mtimeMs > KEPT_MS) await rm(file, { force: true });
  }
}
