/**
 * Lets the jobs of one task take turns by their `mutex` and `limit` keys. Jobs with the same keys
 * form a group, as do those without any. A queue that becomes ready gets the first round in which its
 * group has no other. That is never the round in progress, so each round ends, and no job starves.
 */
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import type { RunSpec } from '../../cell/spec/types.ts';

export interface JobGroup {
  readonly key: string;
  /** The number of its planned runs. */
  runs: number;
  /** The latest round that one of its queues has got. */
  lastRound: number;
}

export class Rounds {
  readonly #keyless: JobGroup = { key: '', runs: 0, lastRound: 0 };
  /** It is undefined until a job has keys, and the rounds order nothing until then. */
  #groups: Map<string, JobGroup> | undefined;
  /** The highest round that has been served. */
  #current = 0;

  get areInUse(): boolean {
    return this.#groups !== undefined;
  }

  /** Returns the group of a new run. The caller must release it with `leave`. */
  join({ jobLimits }: RunSpec): JobGroup {
    const group = jobLimits === undefined ? this.#keyless : this.#groupOf(jobLimits);
    group.runs++;
    return group;
  }

  leave(group: JobGroup): void {
    if (--group.runs === 0) this.#groups?.delete(group.key);
  }

  /** Returns the round of a group's next queue. */
  next(group: JobGroup): number {
    // The rounds of jobs that have been cancelled must not hold back the group.
    const taken = Math.min(group.lastRound, this.#current + group.runs);
    group.lastRound = Math.max(this.#current, taken) + 1;
    return group.lastRound;
  }

  served(round: number): void {
    this.#current = Math.max(this.#current, round);
  }

  #groupOf(limits: NonNullable<RunSpec['jobLimits']>): JobGroup {
    const key = limits.map((limit) => limit.key).join('\n');
    return getOrCreate((this.#groups ??= new Map()), key, () => ({ key, runs: 0, lastRound: 0 }));
  }
}
