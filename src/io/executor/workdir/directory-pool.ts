/**
 * Folders of short commands, emptied, for the next ones: making and removing a folder costs more than all else that the
 * supervisor does for such a command. The working directory is never among them, since a process that is not ours may sit in it.
 */
import { lstatSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';

const SPARE_MAX = 64;
/** They go when none has come for so long. */
const SPARE_MS = 1_000;

export class SpareFolders {
  readonly #inside: readonly string[];
  readonly #remove: (path: string) => void;
  readonly #paths: string[] = [];
  #timer: NodeJS.Timeout | undefined;
  /** What `#stateOf` gives of a new one. */
  #fresh: string | undefined;

  /** @param inside names of the empty folders that each one holds. */
  constructor(inside: readonly string[], remove: (path: string) => void) {
    this.#inside = inside;
    this.#remove = remove;
  }

  /** Shows what one has to be like. */
  learn(path: string): void {
    this.#fresh ??= this.#stateOf(path);
  }

  give(path: string): void {
    if (this.#paths.length >= SPARE_MAX) return this.#remove(path);
    this.#paths.push(path);
    this.#timer ??= setTimeout(() => this.#paths.splice(0).forEach(this.#remove), SPARE_MS).unref();
    this.#timer.refresh();
  }

  /** @returns whether one that is as good as new has this name now. */
  take(path: string): boolean {
    const spare = this.#paths.pop();
    if (spare === undefined) return false;
    try {
      if (this.#stateOf(spare) === this.#fresh) {
        renameSync(spare, path);
        return true;
      }
    } catch {
      // Its command or a cleaner has removed a part of it.
    }
    this.#remove(spare);
    return false;
  }

  /** Throws file-system errors. */
  #stateOf(path: string): string {
    return [path, ...this.#inside.map((name) => join(path, name))]
      .map((folder) => {
        const { mode, uid, gid } = lstatSync(folder);
        return `${mode} ${uid} ${gid} ${readdirSync(folder).join('/')}`;
      })
      .join('\0');
  }
}
