/**
 * Gives executions with dependency caches a directory whose path can be the same in a later run,
 * because virtualenvs and CMake directories record where they were created. Only the path is
 * reused: the directory is new each time. Each path is random at first, so unrelated caches never
 * compete for one.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { ProcessTable } from '../process/process-table.ts';
import { executionDirectoryPath } from './working-directory.ts';
import { removeModuleTree } from './isolation/hand-over.ts';

const NAME = /^c-[0-9a-f]{12}$/;
/** For this many paths, the last execution is remembered. Its daemons are killed within seconds. */
const REMEMBERED_MAX = 1000;

export function isStablePathName(name: string): boolean {
  return NAME.test(name);
}

export class StablePaths {
  readonly #folder: string;
  readonly #markOf: (id: number) => string;
  readonly #claimed = new Set<string>();
  /** The paths that must stay without a directory, by the ID of the execution that relies on it. */
  readonly #vacant = new Map<number, readonly string[]>();
  /** The ID of the execution that last had each path. */
  readonly #lastUser = new Map<string, number>();

  /**
   * @param folder The supervisor's directory. Its name changes at each start, so stable paths are
   * next to it.
   * @param markOf Returns the SKEIN_EXECUTION value of an execution.
   */
  constructor(folder: string, markOf: (id: number) => string) {
    this.#folder = folder;
    this.#markOf = markOf;
  }

  /** Whether an execution on this node can have this path. */
  offers(path: string): boolean {
    return NAME.test(basename(path)) && dirname(path) === dirname(this.#folder);
  }

  /**
   * Reserves the first free path of `preferred`, or else a new one. The execution's usual path
   * becomes a symlink to it, because the node refers to that path. Throws file-system errors.
   */
  claim(preferred: readonly string[], id: number): string {
    const path =
      preferred.find((each) => this.offers(each) && this.#isFree(each)) ??
      join(dirname(this.#folder), `c-${randomBytes(6).toString('hex')}`);
    mkdirSync(this.#folder, { recursive: true, mode: 0o700 });
    symlinkSync(path, executionDirectoryPath(this.#folder, id), 'junction');
    this.#claimed.add(path);
    return path;
  }

  /** Keeps other executions away from a path until this one ends. Returns false if one is there. */
  keepVacant(path: string, id: number): boolean {
    if (existsSync(path)) return false;
    this.#vacant.set(id, [...(this.#vacant.get(id) ?? []), path]);
    return true;
  }

  /** Frees a path by moving its directory away, and returns the directory's new path. */
  release(path: string, id: number): string {
    this.#claimed.delete(path);
    this.#vacant.delete(id);
    this.#lastUser.delete(path);
    this.#lastUser.set(path, id);
    if (this.#lastUser.size > REMEMBERED_MAX)
      this.#lastUser.delete(this.#lastUser.keys().next().value!);
    const usual = executionDirectoryPath(this.#folder, id);
    try {
      rmSync(usual, { force: true });
      if (existsSync(path)) renameSync(path, usual);
      return usual;
    } catch {
      // The path stays unavailable until the directory has been deleted in place.
      return path;
    }
  }

  /** Deletes all directories at stable paths. Call it only while no execution runs. */
  async clear(): Promise<void> {
    const parent = dirname(this.#folder);
    const removals = readdirSync(parent)
      .filter((name) => NAME.test(name))
      .map(async (name) => {
        let path = join(parent, name);
        try {
          // The rename frees the path at once.
          renameSync(path, join(this.#folder, name));
          path = join(this.#folder, name);
        } catch {
          // It can fail on a full disk.
        }
        await removeModuleTree(path);
      });
    await Promise.allSettled(removals);
  }

  /** A daemon of the path's last execution could still write to it, so it must have ended. */
  #isFree(path: string): boolean {
    if (this.#claimed.has(path) || existsSync(path)) return false;
    if ([...this.#vacant.values()].some((paths) => paths.includes(path))) return false;
    const last = this.#lastUser.get(path);
    if (last === undefined || process.platform !== 'linux') return true;
    const owns = (mark: string): boolean => `${mark}-`.startsWith(`${this.#markOf(last)}-`);
    try {
      return (
        new ProcessTable().findTree({ groups: new Set(), owns, known: new Map() }).length === 0
      );
    } catch {
      return false;
    }
  }
}
