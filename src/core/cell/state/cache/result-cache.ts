/**
 * The index of cached results, which also knows the results that users have replaced.
 *
 * The same work can have many keys: one for each platform, image, or set of things that a function
 * read. Except for old keys, they end in `/WORK`. A replacement begins a new epoch of that work, and
 * its keys end in `/WORK/EPOCH`. Only keys of the latest epoch are looked up. Keys travel with their
 * runs, so this also holds after a merge, in whichever order the runs arrive.
 */

/** Appends the work and its epoch to a key. The epoch is 0 if the work was never replaced. */
export function keyInEpoch(key: string, work: string, epoch: number): string {
  return epoch === 0 ? `${key}/${work}` : `${key}/${work}/${epoch}`;
}

/** Returns a key that no lookup finds. It begins an epoch for a result that cannot be cached. */
export function epochMarker(work: string, epoch: number): string {
  return keyInEpoch('', work, epoch);
}

export function splitKey(whole: string): { key: string; work: string; epoch: number } {
  const [key = '', work = '', epoch] = whole.split('/');
  return { key, work, epoch: Number(epoch) || 0 };
}

export class ResultCache<Result> extends Map<string, Result> {
  /** The number of keys in each epoch above 0, by work. */
  readonly #epochs = new Map<string, Map<number, number>>();
  /** It is false only if there are no keys of earlier epochs, which saves searching for them. */
  #mayHaveReplaced = false;

  override set(key: string, result: Result): this {
    if (!this.has(key)) this.#count(key, 1);
    return super.set(key, result);
  }

  override delete(key: string): boolean {
    if (this.has(key)) this.#count(key, -1);
    return super.delete(key);
  }

  epochOf(work: string): number {
    return Math.max(0, ...(this.#epochs.get(work)?.keys() ?? []));
  }

  /** Returns the marker of a key's epoch if that is later than any known one, or else ''. */
  markerFor(key: string): string {
    const { work, epoch } = splitKey(key);
    return epoch > this.epochOf(work) ? epochMarker(work, epoch) : '';
  }

  /**
   * Returns all replaced results if deleting `key` could make one of them current again. The caller
   * must delete them first.
   */
  replacedBefore(key: string): Result[] {
    if (!this.#mayHaveReplaced || splitKey(key).epoch === 0 || this.#isReplaced(key)) return [];
    this.#mayHaveReplaced = false;
    return [...this].filter(([other]) => this.#isReplaced(other)).map(([, result]) => result);
  }

  #isReplaced(key: string): boolean {
    const { work, epoch } = splitKey(key);
    return epoch < this.epochOf(work);
  }

  #count(key: string, by: 1 | -1): void {
    const { work, epoch } = splitKey(key);
    if (by === 1 && epoch !== this.epochOf(work)) this.#mayHaveReplaced = true;
    if (epoch === 0) return;
    const counts = this.#epochs.get(work) ?? new Map<number, number>();
    counts.set(epoch, (counts.get(epoch) ?? 0) + by);
    if (counts.get(epoch) === 0) counts.delete(epoch);
    if (counts.size === 0) this.#epochs.delete(work);
    else this.#epochs.set(work, counts);
  }
}
