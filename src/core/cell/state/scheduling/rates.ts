/**
 * The recent starts under each rate limit. A limit with `perMs` admits a claim if fewer than `max`
 * claims with its key were granted in that time. Unlike a permit, a start outlasts its execution and
 * its run, so it is stored in snapshots and sent in merges. All times are log times, in ms.
 */
import { RATE_STARTS_MAX } from '../../../../records/limits.ts';
import { IndexedHeap, type Positioned } from '../../../lib/collections/indexed-heap.ts';
import { damaged, EncodedReader, type EncodedValue } from '../../../lib/encoded-value.ts';
import type { Fence } from '../../../lib/ids.ts';
import type { Limit } from '../../spec/types.ts';

export interface Start {
  readonly at: number;
  /** Identifies the start, so that a merge counts it once. */
  readonly fence: Fence;
}

export interface KeyStarts {
  readonly key: string;
  /** How long the starts are kept: the longest `perMs` that any of them had. */
  keepMs: number;
  /** How many starts are kept: the highest `max` that any of them had. */
  keepCount: number;
  /** Oldest first, and never empty. */
  starts: Start[];
}

type Entry = KeyStarts & Positioned;

function firstExpiryOf({ starts, keepMs }: KeyStarts): number {
  return starts[0]!.at + keepMs;
}

export class Rates {
  readonly #byKey = new Map<string, Entry>();
  readonly #byExpiry = new IndexedHeap<Entry>((a, b) => firstExpiryOf(a) < firstExpiryOf(b));
  #count = 0;

  /**
   * Returns the time from which a limit's rate admits a claim. It is 0 if the limit has no rate, and
   * Infinity if that depends on when the pending claims are granted.
   * @param pending The number of claims that come first.
   */
  freeAt({ key, max, perMs }: Limit, pending = 0): number {
    if (perMs === undefined) return 0;
    if (pending >= max) return Infinity;
    const { starts = [], keepMs = 0 } = this.#byKey.get(key) ?? {};
    const oldest = starts.at(pending - max);
    // A start that has expired does not count, whether or not `expire` has run since.
    const own = oldest === undefined ? 0 : oldest.at + Math.min(perMs, keepMs);
    if (this.#count < RATE_STARTS_MAX) return own;
    return Math.max(own, firstExpiryOf(this.#byExpiry.peek()!));
  }

  /** Records a claim under those of its limits that have a rate, and returns whether any has. */
  record(limits: readonly Limit[], start: Start): boolean {
    let hasRate = false;
    for (const { key, max, perMs } of limits) {
      if (perMs === undefined) continue;
      hasRate = true;
      this.#expire(start.at);
      const known = this.#byKey.get(key);
      if (known === undefined) this.#add({ key, keepMs: perMs, keepCount: max, starts: [start] });
      else this.#append(known, start, perMs, max);
    }
    return hasRate;
  }

  /**
   * Moves a start to the time at which its execution really began. Otherwise one that had to wait
   * for its process would leave too little time before the starts of the next period.
   * @param claimedAt The time with which it was recorded.
   */
  correct(key: string, start: Start, claimedAt: number): void {
    const entry = this.#byKey.get(key);
    if (entry === undefined || start.at <= claimedAt) return;
    const { starts } = entry;
    const position = starts.findLastIndex(
      ({ at, fence }) => fence === start.fence || at < claimedAt,
    );
    if (starts[position]?.fence !== start.fence) return;
    starts.splice(position, 1);
    starts.splice(starts.findLastIndex(({ at }) => at <= start.at) + 1, 0, start);
    this.#byExpiry.changed(entry);
  }

  /** Adds the starts of a snapshot or of another cell. Adding them again changes nothing. */
  merge(all: readonly KeyStarts[]): void {
    for (const other of all) {
      const known = this.#byKey.get(other.key);
      if (known === undefined) this.#add(other);
      else this.#combine(known, other);
    }
  }

  encode(): EncodedValue[] {
    return Array.from(this.#byKey.values(), ({ key, keepMs, keepCount, starts }) => [
      key,
      keepMs,
      keepCount,
      ...starts.flatMap(({ at, fence }) => [at, fence]),
    ]);
  }

  #add({ key, keepMs, keepCount, starts }: KeyStarts): void {
    const entry = { key, keepMs, keepCount, starts, position: -1 };
    this.#byKey.set(key, entry);
    this.#byExpiry.push(entry);
    this.#count += starts.length;
  }

  #append(entry: Entry, start: Start, perMs: number, max: number): void {
    entry.keepMs = Math.max(entry.keepMs, perMs);
    entry.keepCount = Math.max(entry.keepCount, max);
    entry.starts.push(start);
    if (entry.starts.length > entry.keepCount) entry.starts.shift();
    else this.#count++;
    this.#byExpiry.changed(entry);
  }

  #combine(entry: Entry, { starts, keepMs, keepCount }: KeyStarts): void {
    const fences = new Set(entry.starts.map(({ fence }) => fence));
    const added = starts.filter(({ fence }) => !fences.has(fence));
    entry.starts = [...entry.starts, ...added].sort((a, b) => a.at - b.at);
    entry.keepMs = Math.max(entry.keepMs, keepMs);
    entry.keepCount = Math.max(entry.keepCount, keepCount);
    this.#count += added.length;
    this.#byExpiry.changed(entry);
  }

  #expire(now: number): void {
    for (let top = this.#byExpiry.peek(); top !== undefined; top = this.#byExpiry.peek()) {
      if (firstExpiryOf(top) > now) return;
      this.#count--;
      if (top.starts.length === 1) {
        this.#byExpiry.remove(top);
        this.#byKey.delete(top.key);
      } else {
        top.starts.shift();
        this.#byExpiry.changed(top);
      }
    }
  }
}

/**
 * Reads the optional last field of a snapshot's header or of a merge's tables.
 * @param timeOf Converts a time to this cell's clock.
 * @throws SkeinError LOG_DAMAGED
 */
export function readRates(outer: EncodedReader, timeOf = (at: number) => at): KeyStarts[] {
  return (outer.remaining > 0 ? outer.list() : []).map((plain) => {
    const reader = new EncodedReader(plain, 'starts of a rate limit');
    const [key, keepMs, keepCount] = [reader.text(), reader.count(), reader.count()];
    const starts: Start[] = [];
    while (reader.remaining > 0) starts.push({ at: timeOf(reader.count()), fence: reader.count() });
    if (starts.length === 0) throw damaged('a rate limit has no starts');
    return { key, keepMs, keepCount, starts };
  });
}

/** Appends the rates to the encoded audit log, which they follow. Both are omitted while empty. */
export function withRates(audit: EncodedValue[], rates: Rates): EncodedValue[] {
  const encoded = rates.encode();
  return encoded.length === 0 ? audit : [audit[0] ?? [], encoded];
}
