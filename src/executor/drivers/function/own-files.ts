/**
 * Detects changes in the directory of a pooled process, at the cost of one `lstat` per entry.
 * ../python/skein_runner/own_files.py does the same for Python.
 */
import { lstatSync, readdirSync, utimesSync, type Stats } from 'node:fs';
import { tryOr } from '../../../errors.ts';
import { isSameStamp } from '../../workdir/file-stamps.ts';

/** The longest tick of a file system's clock. */
const TICK_MS_MAX = 2_000;

export class OwnFiles {
  readonly #home: string;
  /** The entries by relative path. The directory itself is ''. */
  readonly #stamps = new Map<string, Stats>();

  constructor(home: string) {
    this.#home = home;
    this.#record('', []);
  }

  /** Returns the paths that were created, changed or deleted since the last call. */
  changes(): string[] {
    const changed: string[] = [];
    for (const [path, before] of this.#stamps)
      if (!isSameStamp(before, this.#stat(path))) this.#record(path, changed);
    return changed;
  }

  #record(path: string, changed: string[]): void {
    const [before, stats, file] = [
      this.#stamps.get(path),
      this.#stat(path),
      `${this.#home}/${path}`,
    ];
    // A temporary file changes its directory's times, but leaves nothing behind.
    const isSameDirectory =
      stats?.isDirectory() === true && stats.mode === before?.mode && stats.ino === before.ino;
    if (!isSameDirectory) changed.push(path);
    if (stats === undefined) return void this.#stamps.delete(path);
    this.#stamps.set(path, stats);
    try {
      if (!stats.isSymbolicLink() && Date.now() - stats.mtimeMs < TICK_MS_MAX) {
        // Without backdating, a write within the same tick of the clock would not show.
        utimesSync(file, stats.atimeMs / 1000, (stats.mtimeMs - 1) / 1000);
        this.#stamps.set(path, lstatSync(file));
      }
      for (const name of stats.isDirectory() ? readdirSync(file) : []) {
        const child = path === '' ? name : `${path}/${name}`;
        if (!this.#stamps.has(child)) this.#record(child, changed);
      }
    } catch {
      if (isSameDirectory) changed.push(path);
    }
  }

  #stat(path: string): Stats | undefined {
    return tryOr(() => lstatSync(`${this.#home}/${path}`), undefined);
  }
}
