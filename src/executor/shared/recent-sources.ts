/**
 * The source file lists that were last sent to the supervisor. The modules of a run share one list,
 * which is therefore sent only once. The node and the supervisor each have an instance, and add the
 * same lists in the order of the `start` messages, so the node knows which lists the supervisor has.
 */

const LISTS_MAX = 4;
/** Longer lists are sent with every execution, so that the supervisor does not hold on to them. */
export const RECENT_SOURCE_FILES_MAX = 50_000;

export class RecentSources<T> {
  readonly #lists = new Map<number, T>();

  get(id: number): T | undefined {
    return this.#lists.get(id);
  }

  add(id: number, list: T): void {
    this.#lists.set(id, list);
    if (this.#lists.size > LISTS_MAX) this.#lists.delete(this.#lists.keys().next().value!);
  }
}
