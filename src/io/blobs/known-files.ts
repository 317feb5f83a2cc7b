/**
 * What files of this machine hold, by their names: a file that looks as it did when it was read is not read again. Kept in
 * the folder for caches of the user, a file for each folder that is sent.
 */
import { createHash } from 'node:crypto';
import { mkdir, readdir, readFile, rename, rm, stat, utimes, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { Cid } from '../../core/lib/ids.ts';
import type { LocalFile } from '../../pipeline/files/find-source.ts';

const VERSION = 1;
/** A list that was not used for so long goes. */
const KEPT_MS = 30 * 86_400_000;
/**
 * Clocks of file systems tick: a file that changed so shortly before it was read may have changed once more without looking
 * different. Some count whole seconds, or two.
 */
const TICK_MS = 100;
const COARSE_TICK_MS = 2100;

/** Size, times, number on the disk, name of the content. */
type Seen = readonly [number, number, number, number, Cid];

export class KnownFiles {
  readonly #file: string;
  #seen = new Map<string, Seen>();
  #changed = false;

  private constructor(file: string) {
    this.#file = file;
  }

  /** @param cache folder for all lists. @param folder that the files lie in. */
  static async of(cache: string, folder: string): Promise<KnownFiles> {
    const name = createHash('sha256').update(folder).digest('hex').slice(0, 32);
    const known = new KnownFiles(path.join(cache, `${name}.json`));
    await known.#load();
    return known;
  }

  /** A list that cannot be read says nothing. */
  async #load(): Promise<void> {
    try {
      const { version, files } = JSON.parse(await readFile(this.#file, 'utf8')) as {
        readonly version: number;
        readonly files: Readonly<Record<string, Seen>>;
      };
      if (version === VERSION) this.#seen = new Map(Object.entries(files));
    } catch {
      // There is none yet, or it was cut off.
    }
  }

  cidOf({ file, size, modifiedMs, changedMs, inode }: LocalFile): Cid | undefined {
    const [length, modified, changed, number, cid] = this.#seen.get(file) ?? [];
    const isSame =
      length === size && modified === modifiedMs && changed === changedMs && number === inode;
    return isSame ? cid : undefined;
  }

  /** @param readAt when reading began, wall ms. */
  note({ file, size, modifiedMs, changedMs, inode }: LocalFile, cid: Cid, readAt: number): void {
    const tick = changedMs % 1000 === 0 ? COARSE_TICK_MS : TICK_MS;
    if (readAt - changedMs < tick) return;
    this.#seen.set(file, [size, modifiedMs, changedMs, inode, cid]);
    this.#changed = true;
  }

  /** @param files all that there are. A disk that takes nothing only costs time, the next time. */
  async keep(files: readonly LocalFile[]): Promise<void> {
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
      // As it was before.
    }
  }
}

async function removeOld(folder: string): Promise<void> {
  for (const name of await readdir(folder)) {
    const file = path.join(folder, name);
    if (Date.now() - (await stat(file)).mtimeMs > KEPT_MS) await rm(file, { force: true });
  }
}
