/**
 * Group commit: merges the batches waiting for the disk into as few frames as possible. Everything
 * that arrives during one sync becomes the next frame.
 */
import { assert } from '../../core/lib/assert.ts';
import type { LogIndex } from '../../core/lib/ids.ts';
import type { Entry, HardState, LogBatch } from '../../core/raft/types.ts';
import { entryLength } from '../../protocol/entry-codec.ts';
import { FRAME_ENTRIES_BYTES, type FramePayload, type LogPosition } from './frame.ts';

export interface PendingFrame {
  hard: HardState | undefined;
  mark: LogPosition | undefined;
  truncateAfter: LogIndex | undefined;
  entries: Entry[];
  /** The total size of the entries. */
  bytes: number;
  /** When the frame's first batch was queued. */
  readonly since: number;
  readonly dones: Array<() => void>;
}

export class FrameQueue {
  #frames: PendingFrame[] = [];
  #bytes = 0;

  /** The total size of the queued entries. */
  get bytes(): number {
    return this.#bytes;
  }

  /** When the oldest waiting batch was queued. */
  get since(): number | undefined {
    return this.#frames[0]?.since;
  }

  push(batch: LogBatch, now: number, done: () => void): void {
    let frame = this.#frames.at(-1) ?? this.#open(now);
    if (batch.snapshot !== undefined) {
      this.#drop(frame, 0);
      frame.mark = { index: batch.snapshot.index, term: batch.snapshot.term };
      frame.truncateAfter = undefined;
    }
    if (batch.hard !== undefined) frame.hard = batch.hard;
    if (batch.truncateAfter !== undefined) this.#truncate(frame, batch.truncateAfter);
    for (const entry of batch.entries) {
      if (frame.bytes >= FRAME_ENTRIES_BYTES) frame = this.#open(now);
      const bytes = entryLength(entry);
      frame.entries.push(entry);
      frame.bytes += bytes;
      this.#bytes += bytes;
    }
    frame.dones.push(done);
  }

  take(): PendingFrame | undefined {
    const frame = this.#frames.shift();
    if (frame !== undefined) this.#bytes -= frame.bytes;
    return frame;
  }

  #open(since: number): PendingFrame {
    const frame: PendingFrame = {
      hard: undefined,
      mark: undefined,
      truncateAfter: undefined,
      entries: [],
      bytes: 0,
      since,
      dones: [],
    };
    this.#frames.push(frame);
    return frame;
  }

  /**
   * Truncates the log. Queued entries are simply dropped; a truncation that reaches further back is
   * recorded in the frame.
   */
  #truncate(frame: PendingFrame, after: LogIndex): void {
    const first = frame.entries[0];
    if (first !== undefined && after >= first.index) {
      this.#drop(frame, after - first.index + 1);
      return;
    }
    this.#drop(frame, 0);
    frame.truncateAfter = Math.min(frame.truncateAfter ?? after, after);
    assert(
      frame.mark === undefined || after >= frame.mark.index,
      'the log must not be truncated below its snapshot',
    );
  }

  /** Drops all but the first `kept` entries of a frame. */
  #drop(frame: PendingFrame, kept: number): void {
    for (const entry of frame.entries.splice(kept)) {
      const bytes = entryLength(entry);
      frame.bytes -= bytes;
      this.#bytes -= bytes;
    }
  }
}

/** Whether a frame has anything to write. An empty batch only waits for the writes before it. */
export function hasContent(frame: PendingFrame): boolean {
  return (
    frame.entries.length > 0 ||
    frame.hard !== undefined ||
    frame.mark !== undefined ||
    frame.truncateAfter !== undefined
  );
}

/** Returns the end of the log after this frame, given that it ended at `last` before. */
export function endAfter(
  { mark, truncateAfter, entries }: FramePayload,
  last: LogPosition,
): LogPosition {
  const entry = entries.at(-1);
  if (entry !== undefined) return { index: entry.index, term: entry.term };
  const start = mark ?? last;
  if (truncateAfter === undefined || truncateAfter >= start.index) return start;
  return { index: truncateAfter, term: 0 };
}
