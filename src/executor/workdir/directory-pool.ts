/**
 * A pool of the emptied directories of short commands. Creating and deleting directories is the
 * supervisor's largest cost for such a command. A command's working directory is never reused,
 * because an unrelated process may be inside it.
 */
import { lstatSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';

const SPARE_MAX = 64;
/** The pool is emptied when no directory has been added for this long. */
const SPARE_MS = 1_000;

export class DirectoryPool {
  readonly #inside: readonly string[];
  readonly #remove: (path: string) => void;
  readonly #paths: string[] = [];
  #timer: NodeJS.Timeout | undefined;
  /**
   * The mode, owner and entries of a newly created directory. A pooled directory is reused only if
   * it matches.
   */
  #fresh: string | undefined;

  /** @param inside The names of the empty subdirectories that each directory holds. */
  constructor(inside: readonly string[], remove: (path: string) => void) {
    this.#inside = inside;
    this.#remove = remove;
  }

  /**
   * Records the mode, owner and entries of a newly created directory, as the reference for pooled
   * directories.
   */
  learn(path: string): void {
    this.#fresh ??= this.#stateOf(path);
  }

  give(path: string): void {
    if (this.#paths.length >= SPARE_MAX) return this.#remove(path);
    this.#paths.push(path);
    this.#timer ??= setTimeout(() => this.#paths.splice(0).forEach(this.#remove), SPARE_MS).unref();
    this.#timer.refresh();
  }

  /**
   * Reuses a pooled directory by renaming it to `path`. Returns false if the pool is empty or the
   * directory differs from a newly created one.
   */
  take(path: string): boolean {
    const spare = this.#paths.pop();
    if (spare === undefined) return false;
    try {
      if (this.#stateOf(spare) === this.#fresh) {
        renameSync(spare, path);
        return true;
      }
    } catch {
      // The previous command or a cleanup tool has deleted part of the directory.
    }
    this.#remove(spare);
    return false;
  }

  /**
   * Returns the mode, owner and entries of a directory and its subdirectories. Throws file-system
   * errors.
   */
  #stateOf(path: string): string {
    return [path, ...this.#inside.map((name) => join(path, name))]
      .map((folder) => {
        const { mode, uid, gid } = lstatSync(folder);
        return `${mode} ${uid} ${gid} ${readdirSync(folder).join('/')}`;
      })
      .join('\0');
  }
}
