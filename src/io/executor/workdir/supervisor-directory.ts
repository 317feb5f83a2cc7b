/**
 * The folder in which one supervisor keeps all that belongs to its executions. People tidy up, and cleaners remove what is
 * old, while the node runs: then it is made again for what comes, and what had begun before has lost its files.
 */
import { closeSync, existsSync, mkdirSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { RoomLately } from './disk-pressure.ts';

export class SupervisorFolder {
  readonly path: string;
  /** Of the disk that it lies on. */
  readonly room: RoomLately;
  /** Written once: of all that lies here nothing is older, so a cleaner takes it first. */
  readonly #mark: string;
  #madeAt = 0;

  constructor(path: string) {
    this.path = path;
    this.room = new RoomLately(path);
    this.#mark = join(path, 'here');
  }

  /** When it was made last, of `performance.now`. */
  get made(): number {
    return this.#madeAt;
  }

  /** Makes it if it is not there. @returns this moment, of `performance.now`. Throws file-system errors. */
  ensure(): number {
    if (existsSync(this.#mark)) return performance.now();
    mkdirSync(this.path, { recursive: true, mode: 0o700 });
    closeSync(openSync(this.#mark, 'w'));
    this.#madeAt = performance.now();
    return this.#madeAt;
  }

  /** @param made what `ensure` gave when something began. @returns whether its files may have been removed since. */
  lostSince(made: number): boolean {
    return made < this.#madeAt || !existsSync(this.#mark);
  }
}

/**
 * Asked when an execution has failed by itself, for instance with an exit code.
 * @param made what `ensure` of the folder gave when it began.
 * @returns what the node lacked meanwhile, so that the failure says nothing of the module; '' = nothing.
 */
export function lackAtEnd(folder: SupervisorFolder, made: number): string {
  return folder.lostSince(made)
    ? 'the work folder of this node was removed while it was executed'
    : folder.room.lackSince(made);
}
