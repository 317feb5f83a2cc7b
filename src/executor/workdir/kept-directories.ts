/**
 * The working directories of failed modules that `--keep-failed` preserves. They are in `kept/`,
 * beside the supervisors' directories, so they survive a restart of the node. The directory listing
 * is the only record, so users may delete any of them.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, lutimesSync, mkdirSync, readdirSync, renameSync } from 'node:fs';
import { lstat, readdir, statfs } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { isDiskLow } from '../../ports/disk.ts';
import type { KeptDirectory } from '../../ports/executor.ts';
import { diskSpaceFromStatfs } from '../../io/disk/disk-space.ts';
import {
  KEPT_DIRECTORIES_MAX,
  KEPT_DIRECTORIES_PER_RUN_MAX,
  KEPT_DIRECTORY_AGE_MS_MAX,
} from '../shared/limits.ts';
import { directorySize } from './directory-size.ts';
import { removeModuleTree } from './isolation/hand-over.ts';

/** A directory with this prefix is being deleted. */
const DISCARDED = '.discarded-';
const MODULE_NAME_LENGTH_MAX = 60;

/**
 * Returns the name under which a module's directory is kept. All attempts of a module share it.
 * @param position The module's position in its run, which tells apart names that look alike.
 */
export function keptName(runId: string, module: string, position: number): string {
  const plain = (text: string): string => text.replaceAll(/[^\w-]+/g, '_');
  return `${plain(runId)}.${plain(module).slice(0, MODULE_NAME_LENGTH_MAX)}.${position}`;
}

export class KeptDirectories {
  readonly #path: string;
  readonly #isDiskLow: (path: string) => Promise<boolean>;
  #pruning: Promise<void> = Promise.resolve();

  /** @param workDir The node's work directory. */
  constructor(workDir: string, isLow = isDiskLowAt) {
    this.#path = join(workDir, 'kept');
    this.#isDiskLow = isLow;
  }

  /**
   * Moves a working directory here, in place of that of an earlier attempt. Throws file-system
   * errors.
   * @returns Its new path, or undefined if its run has reached the limit. The first failures of a
   * run are the ones that are reported, so later ones do not evict them.
   */
  keep(work: string, name: string): string | undefined {
    mkdirSync(this.#path, { recursive: true, mode: 0o700 });
    this.discard(name);
    const run = name.slice(0, name.indexOf('.') + 1);
    const ofRun = readdirSync(this.#path).filter((other) => other.startsWith(run));
    if (ofRun.length >= KEPT_DIRECTORIES_PER_RUN_MAX) return undefined;
    const path = join(this.#path, name);
    const now = new Date();
    lutimesSync(work, now, now);
    renameSync(work, path);
    void this.prune();
    return path;
  }

  /** Whether any directory is kept. Throws file-system errors. */
  hasAny(): boolean {
    if (!existsSync(this.#path)) return false;
    return readdirSync(this.#path).some((name) => !name.startsWith(DISCARDED));
  }

  /** Deletes a kept directory, if it exists. Throws file-system errors. */
  discard(name: string): void {
    const path = join(this.#path, name);
    if (!existsSync(path)) return;
    renameSync(path, join(this.#path, `${DISCARDED}${randomBytes(8).toString('hex')}`));
    void this.prune();
  }

  /**
   * Deletes directories, oldest first, while there are too many, they are too old, or the disk is
   * nearly full. Never rejects; a failed deletion is repeated by the next call.
   */
  prune(): Promise<void> {
    return (this.#pruning = this.#pruning.then(() => this.#prune()).catch(() => undefined));
  }

  /** Returns the names that `prune` may delete, or undefined if none are kept. Never rejects. */
  async check(): Promise<string[] | undefined> {
    try {
      if (!existsSync(this.#path) || (await readdir(this.#path)).length === 0) return undefined;
      const names: string[] = [];
      for await (const name of this.#due()) names.push(name);
      return names;
    } catch {
      // A directory may have been deleted during the check, so the next one decides.
      return [];
    }
  }

  /** Returns the run, the size and the remaining time of each directory. Never rejects. */
  async measure(): Promise<KeptDirectory[]> {
    const kept: KeptDirectory[] = [];
    for (const name of await readdir(this.#path).catch(() => [])) {
      const path = join(this.#path, name);
      const stats = await lstat(path).catch(() => undefined);
      if (stats === undefined || name.startsWith(DISCARDED)) continue;
      kept.push({
        parent: resolve(this.#path),
        runId: name.split('.')[0]!,
        bytes: await directorySize(path),
        leftMs: Math.max(0, Math.ceil(stats.mtimeMs + KEPT_DIRECTORY_AGE_MS_MAX - Date.now())),
      });
    }
    return kept;
  }

  async #prune(): Promise<void> {
    for await (const name of this.#due())
      await removeModuleTree(join(this.#path, name)).catch(() => undefined);
  }

  /** Yields the names to delete. It checks the free disk space again after each one. */
  async *#due(): AsyncGenerator<string> {
    const kept: { readonly name: string; readonly at: number }[] = [];
    for (const name of await readdir(this.#path)) {
      if (name.startsWith(DISCARDED)) yield name;
      else kept.push({ name, at: (await lstat(join(this.#path, name))).mtimeMs });
    }
    for (const [position, { name, at }] of kept.toSorted((a, b) => a.at - b.at).entries()) {
      const isDue =
        kept.length - position > KEPT_DIRECTORIES_MAX ||
        Date.now() - at > KEPT_DIRECTORY_AGE_MS_MAX ||
        (await this.#isDiskLow(this.#path));
      if (!isDue) return;
      yield name;
    }
  }
}

async function isDiskLowAt(path: string): Promise<boolean> {
  return isDiskLow(diskSpaceFromStatfs(await statfs(path)));
}
