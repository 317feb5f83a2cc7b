/** Keeps the order of the jobs of one request, where `debounce` or `unique` depends on it. */
import type { JobSettings } from '../../records/automation/job-settings.ts';

type Ordered = Pick<JobSettings, 'debounce' | 'unique'>;

export class JobOrder {
  /** The latest write with each value. */
  readonly #latest = new Map<string, Promise<unknown>>();

  /**
   * Calls `write` once the earlier writes with a value of these jobs have been answered. If one of them
   * fails, so does this one. Otherwise the caller would repeat the older job after the newer one.
   */
  send<T>(jobs: readonly Ordered[], write: () => Promise<T>): Promise<T> {
    const values = jobs.flatMap(({ debounce, unique }) => debounce ?? unique ?? []);
    const earlier = new Set(values.flatMap((value) => this.#latest.get(value) ?? []));
    const written = earlier.size === 0 ? write() : Promise.all(earlier).then(write);
    for (const value of values) this.#latest.set(value, written);
    return written;
  }
}
