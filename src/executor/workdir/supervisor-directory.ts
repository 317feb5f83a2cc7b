/**
 * The directory in which one supervisor keeps the files of its executions. A user or a cleanup tool
 * may delete it while the node runs. It is then recreated for new executions, but running ones have
 * lost their files.
 */
import { closeSync, existsSync, openSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { DiskPressure } from './disk-pressure.ts';
import { grantAccess } from './isolation/hand-over.ts';
import { makePath } from './make-path.ts';

export class SupervisorDirectory {
  readonly path: string;
  /** Tracks the free space on the directory's disk. */
  readonly diskPressure: DiskPressure;
  /**
   * The path of a marker file. It is the oldest file in the directory, so an age-based cleanup
   * deletes it first.
   */
  readonly #mark: string;
  #madeAt = 0;

  constructor(path: string) {
    this.path = path;
    this.diskPressure = new DiskPressure(path);
    this.#mark = join(path, 'here');
  }

  /** The time at which the directory was last created, from `performance.now`. */
  get made(): number {
    return this.#madeAt;
  }

  /**
   * Creates the directory if needed, and returns the current `performance.now`. Throws file-system
   * errors.
   */
  ensure(): number {
    if (existsSync(this.#mark)) return performance.now();
    makePath(this.path, 0o700);
    for (const path of [dirname(this.path), this.path]) grantAccess(path, 'enter');
    closeSync(openSync(this.#mark, 'w'));
    this.#madeAt = performance.now();
    return this.#madeAt;
  }

  /** Whether files may have been deleted since `ensure` returned the time `made`. */
  lostSince(made: number): boolean {
    return made < this.#madeAt || !existsSync(this.#mark);
  }
}

/**
 * Describes any node condition that may explain an execution's failure, such as a full disk, or
 * returns ''.
 * @param made The time that `folder.ensure` returned when the execution started.
 */
export function nodeConditionSince(folder: SupervisorDirectory, made: number): string {
  return folder.lostSince(made)
    ? "the node's work directory was deleted while the module was running"
    : folder.diskPressure.shortageSince(made);
}
