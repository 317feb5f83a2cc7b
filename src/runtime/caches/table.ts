/**
 * The index of one node's caches, which maps keys to blobs. It is stored in a small local file
 * instead of the Raft log, because a key is useless without its blob and the log should not grow
 * with every cache.
 */
import type { Cid } from '../../core/lib/ids.ts';
import { readSmall, writeSmall } from '../storage/small-file.ts';
import type { NodeContext } from '../context.ts';
import { CACHES_MAX, REMOVED_MAX } from '../../protocol/limits.ts';

/**
 * A dependency cache. The entry has an age instead of a timestamp, because the clocks of nodes may
 * differ.
 */
export interface CacheEntry {
  readonly key: string;
  /**
   * A digest of the cache's platform and paths. Only modules with the same scope can restore the
   * cache.
   */
  readonly scope: string;
  /** The scope in human-readable form. */
  readonly about: string;
  readonly cid: Cid;
  readonly size: number;
  /** The time since the cache was saved. */
  readonly ageMs: number;
  /**
   * The cache with the same key that this one stands in for, because its files refer to a path that
   * an execution could not have. Other nodes do not receive this field.
   */
  readonly replaces?: Cid;
}

export interface RemovedKey {
  readonly key: string;
  /** The time since the key was deleted. */
  readonly ageMs: number;
}

interface Stored extends Omit<CacheEntry, 'ageMs'> {
  /** When the cache was saved, by this node's wall clock. */
  readonly at: number;
}

const FILE = 'caches';

export class CacheTable {
  readonly #context: NodeContext;
  readonly #entries = new Map<string, Stored>();
  /** When each key was deleted. */
  readonly #removed = new Map<string, number>();
  #writing = false;
  #changed = false;

  constructor(context: NodeContext) {
    this.#context = context;
  }

  read(): void {
    const [entries, removed] = (readSmall(this.#context.ports.disk, FILE) ?? [[], []]) as [
      readonly Stored[],
      readonly (readonly [string, number])[],
    ];
    for (const entry of entries) this.#entries.set(placeOf(entry), entry);
    for (const [key, at] of removed) this.#removed.set(key, at);
  }

  /** Returns the caches in the order in which they were saved. */
  entries(): readonly CacheEntry[] {
    return Array.from(this.#entries.values(), ({ at, ...entry }) => ({
      ...entry,
      ageMs: this.#ageOf(at),
    }));
  }

  removed(): readonly RemovedKey[] {
    return Array.from(this.#removed, ([key, at]) => ({ key, ageMs: this.#ageOf(at) }));
  }

  /** Adds a cache, replacing any with the same key and scope. Substitutes stay beside it. */
  set({ ageMs, ...entry }: CacheEntry): void {
    const at = this.#wall - ageMs;
    const place = placeOf(entry);
    this.#entries.delete(place);
    this.#entries.set(place, { ...entry, at });
    for (const first of this.#entries.keys()) {
      if (this.#entries.size <= CACHES_MAX) break;
      this.#entries.delete(first);
    }
    this.#write();
  }

  /** Drops entries whose blobs are no longer stored. */
  forget(entries: readonly CacheEntry[]): void {
    for (const entry of entries) this.#entries.delete(placeOf(entry));
    if (entries.length > 0) this.#write();
  }

  /** Records that all caches saved so far under these keys are deleted. */
  remove(keys: readonly string[]): void {
    for (const key of keys) {
      this.#removed.delete(key);
      this.#removed.set(key, this.#wall);
    }
    for (const first of this.#removed.keys()) {
      if (this.#removed.size <= REMOVED_MAX) break;
      this.#removed.delete(first);
    }
    this.#write();
  }

  get #wall(): number {
    return Math.round(this.#context.ports.clock.wall());
  }

  #ageOf(at: number): number {
    return Math.max(0, this.#wall - at);
  }

  #write(): void {
    this.#changed = true;
    if (this.#writing) return;
    this.#writing = true;
    this.#changed = false;
    const value = [[...this.#entries.values()], [...this.#removed]];
    // Write errors are ignored: a cache that is missing after a restart is simply rebuilt.
    writeSmall(this.#context.ports.disk, FILE, value, false, () => {
      this.#writing = false;
      if (this.#changed && !this.#context.stopped) this.#write();
    });
  }
}

function placeOf({ key, scope, cid, replaces }: Omit<CacheEntry, 'ageMs'>): string {
  return replaces === undefined ? `${scope} ${key}` : `${scope}/${cid} ${key}`;
}
