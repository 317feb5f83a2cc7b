/** Declares what the replicated state records about the history of runs (`src/features/history`). */
import { struct, text, whole, type Infer } from './shape.ts';

/** The length of a key that identifies a run in the history, in hexadecimal digits. */
export const HISTORY_KEY_LENGTH = 16;
/** The number of segments that one command can add or remove. */
export const HISTORY_SEGMENTS_MAX = 4096;

const count = whole(0, Number.MAX_SAFE_INTEGER);

/** A blob with the summaries of finished runs. All times are on the log's clock, in ms. */
export const historySegment = struct({
  size: count,
  runs: count,
  /** The first and the last submission among its runs. */
  from: count,
  to: count,
  /** When the last of its runs finished. */
  finishedAt: count,
  /** The highest version among its summaries. */
  version: count,
});

/** A number of runs, and the first and the last submission among them. */
export const historyPeriod = struct({ runs: count, from: count, to: count });

/** How far the leader has got with the history. */
export const historyMark = struct({
  /** The cell whose log the indexes refer to. */
  cell: text(256),
  /** Every finished run that has not changed since this log index is in a segment. */
  storedIndex: count,
  /** The log index of the last merge that brought segments. */
  mergedIndex: count,
  /** The period whose segments may hold obsolete summaries. */
  purge: historyPeriod,
  /** The log index at which `purge` last changed. */
  purgeIndex: count,
  /** The summaries that were given up before their time. */
  dropped: historyPeriod,
});

export type HistoryPeriod = Infer<typeof historyPeriod>;
export type HistoryMark = Infer<typeof historyMark>;
