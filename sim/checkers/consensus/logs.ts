/**
 * Tracks every node's log and every cell's committed entries in O(new entries), for use by all
 * checkers. Entries are immutable, so a changed log is detected by comparing object identity from
 * the tail backwards.
 *
 * @invariant S2 Two logs with the same term at an index are identical up to that index.
 * @invariant S4 All nodes apply the same entry at each index.
 * @invariant S7 The commit index never decreases or exceeds the log. A leader commits by counting
 *   only entries of its own term.
 */
import { membersOf } from '../../../src/core/raft/config.ts';
import type { CellId, LogIndex, MemberId, NodeId, Term } from '../../../src/core/lib/ids.ts';
import type { Config, Entry } from '../../../src/core/raft/types.ts';
import type { NodeView, ReplicaView, Report } from '../checker.ts';
import { EMPTY_PREFIX, extendPrefix } from './prefix.ts';

export interface CommittedEntry {
  readonly entry: Entry;
  readonly prefix: number;
  /**
   * The term of the leader that was first seen to commit this entry. It is never lower than the
   * entry's own term.
   */
  readonly committedIn: Term;
  /** The newest configuration at or before this entry. */
  readonly config: Config;
}

/** The committed entries and log prefixes seen in one cell. */
export class CellHistory {
  readonly cell: CellId;
  /** Index after which this history starts: the end of the predecessor cell's log, or 0. */
  base = 0;
  /** `committed[i]` is the entry with index `base + i + 1`. */
  readonly committed: CommittedEntry[] = [];
  /** Prefix hash of every entry that ever appeared in any log, by index and term (S2). */
  readonly prefixes = new Map<number, number>();

  constructor(cell: CellId) {
    this.cell = cell;
  }

  get commitIndex(): LogIndex {
    return this.base + this.committed.length;
  }

  committedAt(index: LogIndex): CommittedEntry | undefined {
    return this.committed[index - this.base - 1];
  }

  prefixAt(index: LogIndex): number | undefined {
    return index === 0 || index === this.base ? EMPTY_PREFIX : this.committedAt(index)?.prefix;
  }

  /** Returns the members of the newest committed configuration. */
  members(): MemberId[] {
    const config = this.committed.at(-1)?.config;
    return config === undefined ? [] : membersOf(config);
  }
}

/** The observed part of one node's log in one cell. */
export class LogTrack {
  readonly cell: CellId;
  /** The member ID. A running node whose disk is reset becomes a new member with a new log. */
  readonly member: MemberId;
  readonly boot: number;
  /** Last index that is covered by a snapshot and not tracked entry by entry. */
  base: LogIndex;
  readonly entries: Entry[] = [];
  readonly #prefixes: number[] = [];
  #basePrefix: number;
  commitIndex = 0;

  constructor(
    { cell, self }: Pick<ReplicaView, 'cell' | 'self'>,
    boot: number,
    base: LogIndex,
    basePrefix: number,
  ) {
    this.cell = cell;
    this.member = self;
    this.boot = boot;
    this.base = base;
    this.#basePrefix = basePrefix;
  }

  get lastIndex(): LogIndex {
    return this.base + this.entries.length;
  }

  entry(index: LogIndex): Entry | undefined {
    return this.entries[index - this.base - 1];
  }

  prefixAt(index: LogIndex): number | undefined {
    return index === this.base ? this.#basePrefix : this.#prefixes[index - this.base - 1];
  }

  truncate(lastIndex: LogIndex): void {
    this.entries.length = lastIndex - this.base;
    this.#prefixes.length = lastIndex - this.base;
  }

  append(entry: Entry): number {
    const prefix = extendPrefix(this.prefixAt(this.lastIndex) as number, entry);
    this.entries.push(entry);
    this.#prefixes.push(prefix);
    return prefix;
  }
}

export interface LogListener {
  /** Called for each entry that is new in this node's log since the last step. */
  appended?(
    node: NodeView,
    replica: ReplicaView,
    track: LogTrack,
    entry: Entry,
    history: CellHistory,
  ): void;
  /** Called the first time that any node commits this entry. */
  committed?(
    node: NodeView,
    replica: ReplicaView,
    committed: CommittedEntry,
    history: CellHistory,
  ): void;
}

const INDEX_SHIFT = 2 ** 30;

/** Packs an index and a term into one number. It is exact for indexes below 2^23. */
function placeKey(index: LogIndex, term: Term): number {
  return index * INDEX_SHIFT + term;
}

export class Logs {
  readonly #histories = new Map<CellId, CellHistory>();
  readonly #tracks = new Map<NodeId, LogTrack>();
  readonly #listeners: LogListener[] = [];
  readonly #report: Report;

  constructor(report: Report) {
    this.#report = report;
  }

  listen(listener: LogListener): void {
    this.#listeners.push(listener);
  }

  history(cell: CellId): CellHistory {
    let history = this.#histories.get(cell);
    if (history === undefined) this.#histories.set(cell, (history = new CellHistory(cell)));
    return history;
  }

  histories(): CellHistory[] {
    return [...this.#histories.values()];
  }

  track(node: NodeId): LogTrack | undefined {
    return this.#tracks.get(node);
  }

  /** Records the changes to the node's log. Called before the checkers. */
  stepped(node: NodeView): void {
    const { replica } = node;
    if (replica === undefined) return;
    const history = this.history(replica.cell);
    const track = this.#trackOf(node, replica, history);
    const appended = this.#follow(node, replica, track, history);
    this.#commits(node, replica, track, history);
    for (const entry of appended)
      for (const listener of this.#listeners)
        listener.appended?.(node, replica, track, entry, history);
  }

  #trackOf(node: NodeView, replica: ReplicaView, history: CellHistory): LogTrack {
    const known = this.#tracks.get(node.id);
    const { snapshot } = replica.raft;
    const isNew = history.commitIndex === 0 && replica.state.lineage.former.length > 0;
    if (isNew) history.base = snapshot.index;
    const current =
      known?.cell === replica.cell && known.member === replica.self && known.boot === node.boot;
    const basePrefix = history.prefixAt(snapshot.index);
    // Tracking restarts after a log is reset to the leader's snapshot, because the uncommitted
    // entries that it replaced may have differed.
    const reset =
      current &&
      snapshot.index > known.commitIndex &&
      known.prefixAt(snapshot.index) !== basePrefix;
    if (current && !reset && (snapshot.index <= known.lastIndex || snapshot.index === known.base))
      return known;
    if (basePrefix === undefined)
      this.#report(
        'S3',
        `${node.name} has a snapshot up to ${snapshot.index}, but only ${history.commitIndex} entries were ever committed`,
      );
    const track = new LogTrack(replica, node.boot, snapshot.index, basePrefix ?? EMPTY_PREFIX);
    track.commitIndex = snapshot.index;
    this.#tracks.set(node.id, track);
    return track;
  }

  /** Updates the track to match the node's log and returns the new entries. */
  #follow(
    node: NodeView,
    replica: ReplicaView,
    track: LogTrack,
    history: CellHistory,
  ): readonly Entry[] {
    const { raft } = replica;
    const last = raft.lastIndex;
    let same = Math.min(last, track.lastIndex);
    while (
      same > track.base &&
      same > raft.snapshot.index &&
      track.entry(same) !== raft.entry(same)
    )
      same -= 1;
    if (same === last && same === track.lastIndex) return NOTHING;
    track.truncate(same);
    const appended: Entry[] = [];
    for (let index = same + 1; index <= last; index += 1) {
      const entry = raft.entry(index);
      if (entry === undefined) {
        this.#report(
          'S2',
          `${node.name} is missing entry ${index} although its log spans ${raft.snapshot.index} to ${last}`,
        );
        break;
      }
      this.#append(node, track, entry, history);
      appended.push(entry);
    }
    return appended;
  }

  #append(node: NodeView, track: LogTrack, entry: Entry, history: CellHistory): void {
    const prefix = track.append(entry);
    // S2: entries with the same index and term are identical, and so are the logs before them.
    const key = placeKey(entry.index, entry.term);
    const known = history.prefixes.get(key);
    if (known === undefined) history.prefixes.set(key, prefix);
    else if (known !== prefix)
      this.#report(
        'S2',
        `the log of ${node.name} up to entry ${entry.index} of term ${entry.term} differs from another log with the same entry`,
      );
  }

  #commits(node: NodeView, replica: ReplicaView, track: LogTrack, history: CellHistory): void {
    const { raft } = replica;
    const { commitIndex } = raft;
    if (commitIndex === track.commitIndex) return;
    // S7: the commit index never decreases and never exceeds the log.
    if (commitIndex < track.commitIndex)
      this.#report(
        'S7',
        `${node.name}: the commit index decreased from ${track.commitIndex} to ${commitIndex}`,
      );
    if (commitIndex > raft.lastIndex)
      this.#report(
        'S7',
        `${node.name}: commit index ${commitIndex} is beyond the log, which ends at ${raft.lastIndex}`,
      );
    // S7: a leader counts replicas only for entries of its own term.
    const term = track.entry(commitIndex)?.term;
    if (raft.role === 'leader' && term !== undefined && term !== raft.term)
      this.#report(
        'S7',
        `${node.name} leads term ${raft.term} but committed entry ${commitIndex} of the older term ${term} by counting replicas`,
      );
    for (let index = history.commitIndex + 1; index <= commitIndex; index += 1) {
      const entry = track.entry(index);
      const prefix = track.prefixAt(index);
      if (entry === undefined || prefix === undefined) break;
      const committed = {
        entry,
        prefix,
        committedIn: raft.term,
        config: configAt(track, history, index),
      };
      history.committed.push(committed);
      for (const listener of this.#listeners)
        listener.committed?.(node, replica, committed, history);
    }
    // S4: all nodes commit the same entries.
    const upTo = Math.min(commitIndex, history.commitIndex);
    const own = track.prefixAt(upTo);
    if (own !== undefined && own !== history.prefixAt(upTo))
      this.#report(
        'S4',
        `the log that ${node.name} committed up to index ${upTo} differs from the one committed earlier`,
      );
    track.commitIndex = commitIndex;
  }
}

const NOTHING: readonly Entry[] = [];
const NOBODY: Config = { voters: [], outgoing: [], standbys: [], removed: [] };

/** The newest configuration at or before `index`. */
function configAt(track: LogTrack, history: CellHistory, index: LogIndex): Config {
  return track.entry(index)?.config ?? history.committed.at(-1)?.config ?? NOBODY;
}
