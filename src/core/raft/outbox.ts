/**
 * Collects the effects of one `Raft.step` call and tracks which earlier writes are synced. It
 * enforces "fsync before replying": a message that depends on a write is attached to the `persist`
 * effect. If everything is already synced, the message is sent immediately.
 */
import { assert } from '../lib/assert.ts';
import type { LogIndex, MemberId } from '../lib/ids.ts';
import { mutant, type Mutants } from '../lib/mutants.ts';
import type { RaftMutant } from './mutants.ts';
import type { Entry, HardState, Outgoing, RaftEffect, RaftMessage, SnapshotMeta } from './types.ts';

/**
 * The kind of write that must be synced before a message is sent. Tests can disable each wait with
 * the mutant `reply-before-sync-<kind>`.
 */
export type SyncKind = 'term' | 'vote' | 'append' | 'snapshot';

type Note = Exclude<RaftEffect, { readonly type: 'persist' | 'send' }>;

interface PendingLog {
  readonly sequence: number;
  /**
   * The last index that this persist effect makes durable. It is lowered if a later step truncates
   * the log.
   */
  lastIndex: LogIndex;
}

export class Outbox {
  readonly mutants: Mutants<RaftMutant>;
  #hard: HardState | undefined;
  #snapshot: SnapshotMeta | undefined;
  #truncateAfter: LogIndex | undefined;
  #entries: Entry[] = [];
  #afterSync: Outgoing[] = [];
  #direct: RaftEffect[] = [];
  #notes: Note[] = [];
  #issued = 0;
  #synced = 0;
  #durableIndex: LogIndex;
  #pending: PendingLog[] = [];

  constructor(durableIndex: LogIndex, mutants: Mutants<RaftMutant>) {
    this.#durableIndex = durableIndex;
    this.mutants = mutants;
  }

  /** The last index of the current log that is synced to disk. */
  get durableIndex(): LogIndex {
    return this.#durableIndex;
  }

  /** The sequence number that this step's persist effect will get. */
  get nextSequence(): number {
    return this.#issued + 1;
  }

  isSynced(sequence: number): boolean {
    return this.#synced >= sequence;
  }

  hard(hard: HardState): void {
    this.#hard = hard;
  }

  snapshot(meta: SnapshotMeta, committed: LogIndex): void {
    assert(
      this.#entries.length === 0,
      'cannot install a snapshot after appending entries in the same step',
    );
    this.#snapshot = meta;
    this.#lowerTo(committed);
  }

  truncate(after: LogIndex): void {
    assert(
      this.#entries.length === 0,
      'cannot truncate the log after appending entries in the same step',
    );
    this.#truncateAfter = after;
    this.#lowerTo(after);
  }

  append(entries: readonly Entry[]): void {
    for (const entry of entries) this.#entries.push(entry);
  }

  /** Sends a message without waiting for a sync. */
  send(to: MemberId, message: RaftMessage): void {
    this.#direct.push({ type: 'send', to, message });
  }

  /** Sends a message after all writes up to and including this step are synced. */
  sendSynced(kind: SyncKind, to: MemberId, message: RaftMessage): void {
    if (mutant(this, `reply-before-sync-${kind}`)) this.send(to, message);
    else this.#afterSync.push({ to, message });
  }

  note(note: Note): void {
    this.#notes.push(note);
  }

  /** Records that all persist effects up to `sequence` are synced. */
  persisted(sequence: number): void {
    assert(sequence <= this.#issued, `persisted ${sequence} but only ${this.#issued} issued`);
    if (sequence <= this.#synced) return;
    this.#synced = sequence;
    let done = 0;
    for (const item of this.#pending) {
      if (item.sequence > sequence) break;
      this.#durableIndex = item.lastIndex;
      done += 1;
    }
    if (done > 0) this.#pending.splice(0, done);
  }

  /**
   * Ends the step and returns its effects: role, persist, sends, then the rest in the order they
   * were added.
   */
  flush(role: RaftEffect | undefined): RaftEffect[] {
    const effects: RaftEffect[] = role === undefined ? [] : [role];
    const writes =
      this.#hard !== undefined ||
      this.#snapshot !== undefined ||
      this.#truncateAfter !== undefined ||
      this.#entries.length > 0;
    if (writes || (this.#afterSync.length > 0 && this.#synced < this.#issued)) {
      effects.push(this.#persist());
    } else {
      for (const { to, message } of this.#afterSync)
        this.#direct.push({ type: 'send', to, message });
    }
    for (const effect of this.#direct) effects.push(effect);
    for (const note of this.#notes) effects.push(note);
    if (writes || this.#afterSync.length > 0) this.#clear();
    if (this.#direct.length > 0) this.#direct = [];
    if (this.#notes.length > 0) this.#notes = [];
    return effects;
  }

  #persist(): RaftEffect {
    this.#issued += 1;
    const lastIndex = this.#entries.at(-1)?.index ?? this.#truncateAfter ?? this.#snapshot?.index;
    if (lastIndex !== undefined) this.#pending.push({ sequence: this.#issued, lastIndex });
    return {
      type: 'persist',
      sequence: this.#issued,
      ...(this.#hard !== undefined && { hard: this.#hard }),
      ...(this.#snapshot !== undefined && { snapshot: this.#snapshot }),
      ...(this.#truncateAfter !== undefined && { truncateAfter: this.#truncateAfter }),
      entries: this.#entries,
      messages: this.#afterSync,
    };
  }

  /**
   * Stops counting entries after `index` as durable. They have been removed from the log, so a sync
   * that is still in progress must not mark them as durable either.
   */
  #lowerTo(index: LogIndex): void {
    this.#durableIndex = Math.min(this.#durableIndex, index);
    for (const item of this.#pending) item.lastIndex = Math.min(item.lastIndex, index);
  }

  #clear(): void {
    this.#hard = undefined;
    this.#snapshot = undefined;
    this.#truncateAfter = undefined;
    this.#entries = [];
    this.#afterSync = [];
  }
}
