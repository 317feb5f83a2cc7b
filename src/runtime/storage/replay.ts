/** Reconstructs the log's state by replaying a sequence of frames. */
import type { LogIndex, Term } from '../../core/lib/ids.ts';
import type { Entry, HardState } from '../../core/raft/types.ts';
import { invalid } from '../../protocol/encoding/reader.ts';
import type { FramePayload, LogPosition } from './frame.ts';

/**
 * Where a frame is in the log. `run`: the first frame of the first segment read. `segment`: the
 * first frame of a later segment. `inner`: any other frame.
 */
export type FramePlace = 'run' | 'segment' | 'inner';

export class LogReplay {
  hard: HardState = { term: 0, votedFor: '' };
  /** The position just before the first entry. Term 0 means unknown. */
  base: LogPosition = { index: 0, term: 0 };
  entries: Entry[] = [];
  /**
   * The index of the last snapshot to which the log was reset. The log may not be truncated below
   * it.
   */
  #mark = 0;

  get last(): LogPosition {
    const entry = this.entries.at(-1);
    return entry === undefined ? this.base : { index: entry.index, term: entry.term };
  }

  /** Returns the term of the entry at `index`, or 0 if it is unknown. */
  termAt(index: LogIndex): Term {
    if (index === this.base.index) return this.base.term;
    return this.entries[index - this.base.index - 1]?.term ?? 0;
  }

  /**
   * Applies a frame.
   * @throws SkeinError FRAME_INVALID if the frame contradicts earlier ones.
   */
  apply(payload: FramePayload, place: FramePlace): void {
    const { start, hard, mark, truncateAfter, entries } = payload;
    if ((start === undefined) !== (place === 'inner'))
      throw invalid('a segment start marker is missing or misplaced');
    if (start !== undefined) this.#start(start, place);
    if (hard !== undefined) {
      if (hard.term < this.hard.term) throw invalid('the term decreases');
      this.hard = hard;
    }
    if (mark !== undefined) {
      if (mark.index < this.#mark) throw invalid('the log was reset to a stale snapshot');
      this.#mark = mark.index;
      this.base = mark;
      this.entries = [];
    }
    if (truncateAfter !== undefined) this.#truncate(truncateAfter);
    this.#append(entries);
  }

  #start(start: LogPosition, place: FramePlace): void {
    if (place === 'run') {
      this.base = start;
      return;
    }
    const { index, term } = this.last;
    if (start.index !== index || (start.term !== 0 && term !== 0 && start.term !== term)) {
      throw invalid('the segment does not start where the previous one ended');
    }
  }

  /**
   * Truncates the log. `after` can be below `base` only if older segments were removed, in which
   * case the snapshot covers their entries.
   */
  #truncate(after: LogIndex): void {
    if (after < this.#mark) throw invalid('the log was truncated below its snapshot');
    if (after < this.base.index) this.base = { index: after, term: 0 };
    const kept = after - this.base.index;
    if (kept < this.entries.length) this.entries.length = kept;
  }

  #append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    const { index, term } = this.last;
    if (first.index !== index + 1) throw invalid(`entry ${first.index} does not follow ${index}`);
    if (first.term < term) throw invalid('an entry has a lower term than the previous one');
    for (const entry of entries) this.entries.push(entry);
  }
}
