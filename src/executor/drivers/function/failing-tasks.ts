/**
 * Decides when a task stops sharing processes with the other tasks of its file. Any of them may have
 * spoiled a process, for example by closing a client, so a failure retires a shared process. The task
 * that failed then has processes of its own for a while. Its retries get a clean one, and its further
 * failures are known to be its own, so they cost no process.
 */
import type { CalledTask } from './messages.ts';

/** How long a task keeps its own processes after its latest failure or retry. */
export const SEPARATION_MS = 10_000;

export class FailingTasks {
  /** When each separation ends, by pool key and task. The earliest is first. */
  readonly #endsAt = new Map<string, number>();
  readonly #now: () => number;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Gives a task its own processes for the next SEPARATION_MS. */
  separate(poolKey: string, task: string): void {
    const now = this.#now();
    for (const [key, endsAt] of this.#endsAt) {
      if (endsAt > now) break;
      this.#endsAt.delete(key);
    }
    const key = `${poolKey} ${task}`;
    this.#endsAt.delete(key);
    this.#endsAt.set(key, now + SEPARATION_MS);
  }

  /** Whether a task may run in a process that has run the tasks in `earlier`. */
  mayJoin(poolKey: string, task: CalledTask, earlier: ReadonlySet<string>): boolean {
    const [first] = earlier;
    if (first === undefined || (earlier.size === 1 && first === task.name)) return true;
    if (task.isRetry || this.#isSeparated(poolKey, task.name)) return false;
    return earlier.size > 1 || !this.#isSeparated(poolKey, first);
  }

  #isSeparated(poolKey: string, task: string): boolean {
    return this.#endsAt.size > 0 && (this.#endsAt.get(`${poolKey} ${task}`) ?? 0) > this.#now();
  }
}
