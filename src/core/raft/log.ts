/**
 * The in-memory Raft log: the entries after a base index, the newest snapshot, and the
 * configuration in effect at each index. Entries are never copied; they are shared with the effects
 * that carry them.
 */
import { assert } from '../lib/assert.ts';
import type { LogIndex, Term } from '../lib/ids.ts';
import { EMPTY_CONFIG } from './config.ts';
import {
  APPEND_BYTES_MAX,
  APPEND_ENTRIES_MAX,
  CATCH_UP_TAIL_BYTES_MAX,
  CATCH_UP_TAIL_FACTOR,
  COMPACTED_TAIL_BYTES_MAX,
  COMPACTED_TAIL_ENTRIES_MAX,
  entryBytes,
} from './limits.ts';
import type { Config, Entry, SnapshotMeta } from './types.ts';

interface ConfigAt {
  readonly index: LogIndex;
  readonly config: Config;
}

export class RaftLog {
  /**
   * Index of the entry before `#entries[0]`. It is at or before the snapshot and therefore
   * committed.
   */
  #baseIndex: LogIndex;
  #baseTerm: Term;
  readonly #tailEntriesMax: number;
  #entries: Entry[] = [];
  #snapshot: SnapshotMeta;
  /**
   * Configurations in index order, starting with that of the snapshot (or the empty one at index
   * 0).
   */
  #configs: ConfigAt[];

  constructor(
    snapshot: SnapshotMeta,
    entries: readonly Entry[],
    tailEntriesMax = COMPACTED_TAIL_ENTRIES_MAX,
  ) {
    this.#tailEntriesMax = tailEntriesMax;
    this.#snapshot = snapshot;
    this.#baseIndex = snapshot.index;
    this.#baseTerm = snapshot.term;
    this.#configs = [
      { index: snapshot.index, config: snapshot.index === 0 ? EMPTY_CONFIG : snapshot.config },
    ];
    this.append(entries);
  }

  get snapshot(): SnapshotMeta {
    return this.#snapshot;
  }

  /**
   * The index of the oldest entry that has not been compacted. It is `lastIndex + 1` if the log
   * holds no entries.
   */
  get firstIndex(): LogIndex {
    return this.#baseIndex + 1;
  }

  get lastIndex(): LogIndex {
    return this.#baseIndex + this.#entries.length;
  }

  get lastTerm(): Term {
    return this.#entries.at(-1)?.term ?? this.#baseTerm;
  }

  /** The latest configuration, which takes effect as soon as it is appended. */
  get config(): Config {
    return this.#configs.at(-1)!.config;
  }

  get configIndex(): LogIndex {
    return this.#configs.at(-1)!.index;
  }

  /**
   * Returns the configuration in effect at `index`. Configurations from before the snapshot are not
   * kept.
   */
  configAt(index: LogIndex): Config {
    for (let i = this.#configs.length - 1; i > 0; i -= 1) {
      const item = this.#configs[i]!;
      if (item.index <= index) return item.config;
    }
    return this.#configs[0]!.config;
  }

  /**
   * Returns the term of the entry at `index`, or undefined if that entry has been compacted or does
   * not exist yet. The term of the last compacted entry is still known, and index 0 has term 0.
   */
  termAt(index: LogIndex): Term | undefined {
    if (index === this.#baseIndex) return this.#baseTerm;
    return this.#entries[index - this.#baseIndex - 1]?.term;
  }

  entry(index: LogIndex): Entry | undefined {
    return this.#entries[index - this.#baseIndex - 1];
  }

  /** Returns the entries from `from` to `to` inclusive that are still in the log. */
  slice(from: LogIndex, to: LogIndex): Entry[] {
    const start = Math.max(from, this.firstIndex);
    return to < start ? [] : this.#entries.slice(start - this.#baseIndex - 1, to - this.#baseIndex);
  }

  /**
   * Returns as many entries from `from` to `last` as fit into one Append, and at least one if the
   * range is not empty.
   */
  batch(from: LogIndex, last: LogIndex): Entry[] {
    let bytes = 0;
    let to = from - 1;
    while (to < last && to - from + 1 < APPEND_ENTRIES_MAX) {
      bytes += entryBytes(this.entry(to + 1)!);
      if (bytes > APPEND_BYTES_MAX && to >= from) break;
      to += 1;
    }
    return this.slice(from, to);
  }

  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      assert(entry.index === this.lastIndex + 1, `log gap: ${entry.index} after ${this.lastIndex}`);
      assert(
        entry.term >= this.lastTerm,
        `log term decreased: ${entry.term} after ${this.lastTerm}`,
      );
      this.#entries.push(entry);
      if (entry.config !== undefined)
        this.#configs.push({ index: entry.index, config: entry.config });
    }
  }

  /**
   * Drops all entries after `index`. If that drops a configuration, the previous one takes effect
   * again.
   */
  truncateAfter(index: LogIndex): void {
    assert(
      index >= this.#snapshot.index,
      `truncation at ${index} before the snapshot ${this.#snapshot.index}`,
    );
    this.#entries.length = index - this.#baseIndex;
    while (this.#configs.length > 1 && this.#configs.at(-1)!.index > index) this.#configs.pop();
  }

  /**
   * Returns the largest index ≤ `from` whose term is ≤ `term`. If another log has `term` at `from`,
   * the two logs cannot match beyond that index. Terms never decrease along a log, so a binary
   * search works. If the answer has been compacted away, the result is an index below `#baseIndex`.
   */
  lastWithTermAtMost(from: LogIndex, term: Term): LogIndex {
    let low = this.#baseIndex - 1;
    let high = Math.min(from, this.lastIndex);
    if (high < this.#baseIndex) return high;
    while (low < high) {
      const middle = Math.floor((low + high + 1) / 2);
      if (this.termAt(middle)! <= term) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /**
   * Drops the entries covered by a synced snapshot, but keeps the most recent of them for slow
   * followers.
   * @param needed The index after which a lagging follower still needs entries. Higher limits apply
   * to keeping those entries.
   */
  compact(meta: SnapshotMeta, needed: LogIndex = meta.index): void {
    assert(
      this.termAt(meta.index) === meta.term,
      `snapshot ${meta.index}/${meta.term} is not in this log`,
    );
    this.#snapshot = meta;
    let base = meta.index;
    let bytes = 0;
    while (base > this.#baseIndex) {
      const isNeeded = base > needed;
      bytes += entryBytes(this.entry(base)!);
      if (meta.index - base >= this.#tailEntriesMax * (isNeeded ? CATCH_UP_TAIL_FACTOR : 1)) break;
      if (bytes > (isNeeded ? CATCH_UP_TAIL_BYTES_MAX : COMPACTED_TAIL_BYTES_MAX)) break;
      base -= 1;
    }
    const config = this.configAt(meta.index);
    this.#configs = [
      { index: meta.index, config },
      ...this.#configs.filter((item) => item.index > meta.index),
    ];
    if (base === this.#baseIndex) return;
    const term = this.termAt(base)!;
    this.#entries.splice(0, base - this.#baseIndex);
    this.#baseIndex = base;
    this.#baseTerm = term;
  }

  /** Replaces the whole log with a snapshot from the leader. */
  reset(meta: SnapshotMeta): void {
    this.#snapshot = meta;
    this.#baseIndex = meta.index;
    this.#baseTerm = meta.term;
    this.#entries = [];
    this.#configs = [{ index: meta.index, config: meta.config }];
  }
}
