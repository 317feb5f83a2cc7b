/**
 * The request keys that triggers remember for longer than `state.requests` does, and the stored jobs
 * that were cancelled without a run.
 */
import { KEPT_KEYS_MAX } from '../../../../records/automation/trigger-limits.ts';
import { MultiIndex } from '../../../lib/collections/multi-index.ts';
import { SortedBlocks } from '../../../lib/collections/sorted-blocks.ts';
import { Hasher } from '../../../lib/hash.ts';
import type { LogIndex, RunNumber } from '../../../lib/ids.ts';
import type { Origin } from '../lineage/lineage-state.ts';

/**
 * The classes of keys, in the order in which a full table evicts them: the keys of cancelled jobs
 * that no caller has chosen, the keys of triggers without `keep-keys`, and those of the others.
 */
export const keyClasses = ['generated', 'default', 'explicit'] as const;
export type KeyClass = (typeof keyClasses)[number];

/** What remains of the stored jobs that one entry has cancelled. */
export interface JobCancel {
  readonly task: string;
  readonly reason: string;
  /** The log time of the cancel. */
  readonly at: number;
}

/** A key with the origin of the run that answered it. */
export interface KeptKey extends Origin {
  readonly digest: string;
  /** The log time at which the key is forgotten. */
  readonly until: number;
  /** The entry that added it here. A merge sends only the keys that are newer than the split. */
  readonly addedAt: LogIndex;
  readonly keyClass: KeyClass;
  readonly cancel: JobCancel | undefined;
}

export function keyDigestOf(requestKey: string): string {
  return new Hasher().text(requestKey).hex();
}

function byExpiry(a: KeptKey, b: KeptKey): number {
  return a.until - b.until || (a.digest < b.digest ? -1 : Number(a.digest > b.digest));
}

export class KeptKeys {
  /** The keys of each class, in the order in which they expire. */
  readonly #byClass: Readonly<Record<KeyClass, SortedBlocks<KeptKey>>> = {
    generated: new SortedBlocks(byExpiry),
    default: new SortedBlocks(byExpiry),
    explicit: new SortedBlocks(byExpiry),
  };
  readonly #lists = keyClasses.map((name) => this.#byClass[name]);
  readonly #byDigest = new Map<string, KeptKey>();
  readonly #cancelled = new MultiIndex<RunNumber, KeptKey>();
  readonly #sizeMax: number;

  constructor(sizeMax = KEPT_KEYS_MAX) {
    this.#sizeMax = sizeMax;
  }

  get size(): number {
    return this.#byDigest.size;
  }

  /** The pages of the snapshot. Each has keys of one class. */
  get pages(): SortedBlocks<KeptKey>['blocks'] {
    return this.#lists.flatMap(({ blocks }) => blocks);
  }

  /** Counts the keys that callers have chosen and that have not expired. */
  countChosen(now: number): number {
    const count = (keys: SortedBlocks<KeptKey>): number =>
      keys.size - keys.countBefore(({ until }) => until <= now);
    return count(this.#byClass.default) + count(this.#byClass.explicit);
  }

  /** @param now The log time. */
  get(requestKey: string, now: number): KeptKey | undefined {
    const key = this.size === 0 ? undefined : this.#byDigest.get(keyDigestOf(requestKey));
    return key !== undefined && key.until > now ? key : undefined;
  }

  /** Returns the cancel of the job with this origin, if that has left no run. */
  cancelOf({ cell, number }: Origin, now: number): JobCancel | undefined {
    return this.#cancelled.get(number).find((key) => key.cell === cell && key.until > now)?.cancel;
  }

  /** At the limit, the key of the lowest class that expires first goes. */
  add(given: KeptKey): void {
    const known = this.#byDigest.get(given.digest);
    const key = known === undefined ? given : combined(known, given);
    if (key === known) return;
    if (known !== undefined) this.#delete(known);
    this.#byClass[key.keyClass].add(key);
    this.#index(key);
    if (this.size > this.#sizeMax) this.#delete(this.#lists.find(({ size }) => size > 0)!.first!);
  }

  /** Appends a page of a snapshot, or returns false if it does not follow the earlier ones. */
  addPage(keys: KeptKey[]): boolean {
    const [first] = keys;
    if (first === undefined || keys.some(({ keyClass }) => keyClass !== first.keyClass))
      return false;
    const list = this.#byClass[first.keyClass];
    if (first.until < (list.last?.until ?? 0)) return false;
    list.appendBlock(keys);
    for (const key of keys) this.#index(key);
    return true;
  }

  /** Frees the memory of up to `countMax` expired keys of each class. */
  expire(now: number, countMax: number): void {
    for (const list of this.#lists)
      for (let count = 0; count < countMax && (list.first?.until ?? Infinity) <= now; count++)
        this.#delete(list.first!);
  }

  #index(key: KeptKey): void {
    this.#byDigest.set(key.digest, key);
    if (key.cancel !== undefined) this.#cancelled.add(key.number, key);
  }

  #delete(key: KeptKey): void {
    this.#byClass[key.keyClass].delete(key);
    this.#byDigest.delete(key.digest);
    if (key.cancel !== undefined) this.#cancelled.delete(key.number, key);
  }
}

/** Of two entries for a key, the later one stays. If they name one job, it gets the cancel of either. */
function combined(known: KeptKey, added: KeptKey): KeptKey {
  const later = known.until >= added.until ? known : added;
  if (known.cell !== added.cell || known.number !== added.number) return later;
  const cancel = known.cancel ?? added.cancel;
  const keyClass = [known.keyClass, added.keyClass].includes('explicit')
    ? 'explicit'
    : later.keyClass;
  if (later.cancel === cancel && later.keyClass === keyClass) return later;
  return { ...later, addedAt: added.addedAt, keyClass, cancel };
}
