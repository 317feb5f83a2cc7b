/**
 * The part of a member's replica that exists only until its log has reached a level that today's
 * reducer may apply. Until then the frozen reducer gets the committed entries, and the replica shows
 * a raised copy of its state. See ../DESIGN.md.
 */
import type { LogIndex } from '../../core/lib/ids.ts';
import type { Slice } from '../../core/lib/slice.ts';
import type { Raft } from '../../core/raft/raft.ts';
import type { Entry } from '../../core/raft/types.ts';
import type { NodeContext } from '../../runtime/context.ts';
import type { Restored } from '../../runtime/member/snapshot-image.ts';
import type { Sections } from './frozen-reducer.ts';
import { endsOldLog, isOldLevel } from './old-data.ts';
import { OldLog, type ChangedOver } from './old-log.ts';

/** Making the copy costs as much as several snapshots, so it may be this much out of date. */
const COPY_AGE_MS_MAX = 5000;

export class OldReplica {
  readonly #context: NodeContext;
  readonly #raft: Raft;
  /** Undefined while a log without a snapshot has applied no command, and may yet be current. */
  #log: OldLog | undefined;
  #copiedAt = -Infinity;
  /** The result of the last search for the end of the old log, and the log that it is valid for. */
  #searched: { readonly log: string; readonly hasEnd: boolean } | undefined;

  private constructor(context: NodeContext, raft: Raft, log: OldLog | undefined) {
    this.#context = context;
    this.#raft = raft;
    this.#log = log;
  }

  /** Returns undefined if the snapshot that a replica starts from is current. */
  static of(
    context: NodeContext,
    raft: Raft,
    sections: Sections | undefined,
    { storedLevel: level }: Restored,
  ): OldReplica | undefined {
    if (level === undefined) return new OldReplica(context, raft, undefined);
    if (!isOldLevel(level)) return undefined;
    return new OldReplica(context, raft, new OldLog({ sections, level }, context.ports.disk));
  }

  /** The old log, or undefined if the log is not known to be old yet. */
  get log(): OldLog | undefined {
    return this.#log;
  }

  /** Whether the entry that ends the old log is among those after `appliedIndex`. */
  endsAfter(appliedIndex: LogIndex): boolean {
    const raft = this.#raft;
    const log = `${raft.lastIndex} ${raft.lastTerm}`;
    if (this.#searched?.log !== log) {
      const hasEnd = raft.entries(appliedIndex + 1, raft.lastIndex).some(endsOldLog);
      this.#searched = { log, hasEnd };
    }
    return this.#searched.hasEnd;
  }

  /** Whether the frozen reducer must apply this entry, which is the next committed one. */
  takes(entry: Entry): boolean {
    return this.#log !== undefined || (entry.kind === 'command' && !endsOldLog(entry));
  }

  /**
   * Applies an entry that `takes` has accepted.
   * @returns Undefined unless the entry ends the old log.
   * @throws SkeinError LOG_DAMAGED
   */
  *apply(entry: Entry, slice: Slice): Generator<undefined, ChangedOver | undefined> {
    const log = this.#log ?? (yield* this.#replayUpTo(entry.index - 1, slice));
    yield* log.apply(entry, this.#raft.configAt(entry.index), slice);
    return log.hasEnded ? yield* log.changeOver(this.#context.init.mutants, slice) : undefined;
  }

  /** Whether it is time for a new copy. It then counts as made. */
  claimsCopy(): boolean {
    const now = this.#context.now();
    if (this.#log === undefined || now - this.#copiedAt < COPY_AGE_MS_MAX) return false;
    this.#copiedAt = now;
    return true;
  }

  *#replayUpTo(last: LogIndex, slice: Slice): Generator<undefined, OldLog> {
    const log = new OldLog({ sections: undefined, level: 0 }, this.#context.ports.disk);
    this.#log = log;
    for (const entry of this.#raft.entries(1, last)) yield* log.apply(entry, undefined, slice);
    return log;
  }
}
