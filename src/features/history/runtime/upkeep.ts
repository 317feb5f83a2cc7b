/**
 * Maintains the segments, on the leader: drops old ones, removes obsolete summaries, and combines
 * small ones. A segment is replaced only after its successor has its copies.
 */
import { historyKeysOf, isDeleted } from '../core/deletions.ts';
import { joinPeriods, markOf, NO_PERIOD, overlaps } from '../core/mark.ts';
import { segmentsOf, type HistorySegment } from '../core/segments.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import type { Cid } from '../../../core/lib/ids.ts';
import { formatCount } from '../../../core/text/count.ts';
import { sizeText } from '../../../core/text/size.ts';
import { SkeinError } from '../../../errors.ts';
import type { HistoryPlace } from '../../../runtime/api/history.ts';
import type { Flow } from '../../../runtime/flow.ts';
import { otherMembersOnline } from '../../../runtime/member/member-copies.ts';
import { compactable, distinctRows, excess } from './compaction.ts';
import {
  byPlace,
  decodeSegment,
  linesOf,
  parseEntry,
  type IndexEntry,
  type Precedence,
  type Row,
} from './format.ts';
import { HISTORY_AGE_MAX_MS, HISTORY_BYTES_MAX } from './limits.ts';
import { SegmentReader } from './segment-reader.ts';
import type { SegmentWriter, SegmentWriterInit } from './segment-writer.ts';
import { hasDecisiveResult } from './summary.ts';
import { winnersOf, type Winners } from './winners.ts';

/** How often the table is examined. Deletions within this time share one rewrite. */
const CHECK_EVERY_MS = 10_000;
/** How long a segment that could not be read is left alone. */
const UNREADABLE_MS = 10 * 60_000;
/** With this many segments, even a node that is cut off from the others combines them. */
const SEGMENTS_ALONE_MAX = 2000;

export class Upkeep {
  readonly #init: SegmentWriterInit;
  readonly #writer: SegmentWriter;
  /** When each unreadable segment is tried again, in monotonic ms. */
  readonly #unreadable = new Map<Cid, number>();
  /** The segments that hold no obsolete summary as of the mark's `purgeIndex`. */
  #clean = { purgeIndex: -1, cids: new Set<Cid>() };
  #checkAt = 0;

  constructor(init: SegmentWriterInit, writer: SegmentWriter) {
    this.#init = init;
    this.#writer = writer;
  }

  get #state(): CellState {
    return this.#init.replica.state;
  }

  /** @param atOnce Whether to examine the table even if that was done recently. */
  isDue(now: number, atOnce = false): boolean {
    if (now < this.#checkAt && !atOnce) return false;
    this.#checkAt = now + CHECK_EVERY_MS;
    if (this.#state.tables.historySegments.rows.size === 0) return false;
    for (const [cid, at] of this.#unreadable) if (at <= now) this.#unreadable.delete(cid);
    const due = [this.#expired(), excess(segmentsOf(this.#state)), this.#toPurge(), this.#small()];
    return due.some((segments) => segments.length > 0);
  }

  *run(): Flow<Error | undefined> {
    const error = (yield* this.#drop()) ?? (yield* this.#purge()) ?? (yield* this.#compact());
    if (error !== undefined)
      this.#init.context.note(
        'warn',
        'history-not-compacted',
        `the history could not be rewritten: ${error.message}`,
      );
    return error;
  }

  /**
   * Returns the time before which a run must have finished for its summary to expire. Both the
   * log's clock and the nodes' clocks must agree, and a recent jump does not count.
   */
  #horizon(): number {
    const { replica } = this.#init;
    return Math.min(replica.stamp(), replica.wall) - replica.ages.leaptMs - HISTORY_AGE_MAX_MS;
  }

  #expired(): HistorySegment[] {
    const horizon = this.#horizon();
    return segmentsOf(this.#state).filter(({ finishedAt }) => finishedAt < horizon);
  }

  /**
   * Returns the segments that may be rewritten. On a node that is cut off, such as a laptop, there
   * are none: the merge would replace segments that have copies with one that has none.
   */
  #rewritable(): HistorySegment[] {
    const segments = segmentsOf(this.#state);
    const isCutOff =
      this.#state.lineage.divergedCells.size > 0 && otherMembersOnline(this.#init).length === 0;
    if (isCutOff && segments.length < SEGMENTS_ALONE_MAX) return [];
    return segments.filter(({ cid }) => !this.#unreadable.has(cid));
  }

  #small(): HistorySegment[] {
    return compactable(this.#rewritable());
  }

  #toPurge(): HistorySegment[] {
    const { purge, purgeIndex } = markOf(this.#state);
    if (purgeIndex !== this.#clean.purgeIndex) this.#clean = { purgeIndex, cids: new Set() };
    return this.#rewritable().filter(
      (one) => overlaps(one, purge) && !this.#clean.cids.has(one.cid),
    );
  }

  *#drop(): Flow<Error | undefined> {
    const expired = this.#expired();
    const surplus = excess(segmentsOf(this.#state).filter((one) => !expired.includes(one)));
    const removed = [...expired, ...surplus].map(({ cid }) => cid);
    if (removed.length === 0) return undefined;
    const dropped = surplus.reduce(joinPeriods, NO_PERIOD);
    const error = yield* this.#writer.record({ removed, dropped });
    if (error === undefined && dropped.runs > 0)
      this.#init.context.note(
        'warn',
        'history-dropped',
        `the history has reached ${sizeText(HISTORY_BYTES_MAX)}, so its oldest ${formatCount(dropped.runs, 'run')} were dropped`,
      );
    return error;
  }

  *#purge(): Flow<Error | undefined> {
    if (this.#toPurge().length === 0) return undefined;
    const segments = this.#rewritable().filter((one) => overlaps(one, markOf(this.#state).purge));
    const { cids } = this.#clean;
    const purgedIndex = this.#state.appliedIndex;
    const winners = yield* winnersOf(segments, (segment) => this.#entriesOf(segment));
    if (winners instanceof Error) return winners;
    const isObsolete = this.#obsoleteTest(winners);
    for (const segment of segments) {
      const entries = yield* this.#entriesOf(segment);
      if (entries instanceof Error) return entries;
      const added = entries.some(isObsolete) ? yield* this.#rewrite([segment], winners) : [segment];
      if (added instanceof Error) return added;
      for (const { cid } of added) cids.add(cid);
    }
    const { purge } = markOf(this.#state);
    const isDone = segmentsOf(this.#state).every(
      (one) => cids.has(one.cid) || !overlaps(one, purge),
    );
    return isDone ? yield* this.#writer.record({ purgedIndex }) : undefined;
  }

  *#entriesOf(segment: HistorySegment): Flow<IndexEntry[] | Error> {
    const reader = new SegmentReader(this.#init.store, segment);
    const entries = linesOf(yield* reader.index()).map(parseEntry);
    return reader.error === undefined ? entries : this.#leaveAlone(segment, reader.error);
  }

  *#compact(): Flow<Error | undefined> {
    for (let segments = this.#small(); segments.length > 0; segments = this.#small()) {
      const added = yield* this.#rewrite(segments);
      if (added instanceof Error) return added;
    }
    return undefined;
  }

  /**
   * A summary is obsolete if its run was deleted, or has another time. That is the time of the
   * retained run, or else of the summary that counts.
   */
  #obsoleteTest(winners?: Winners): (summary: HistoryPlace & Precedence) => boolean {
    const state = this.#state;
    const runs = new Map<string, RunRecord>();
    for (const run of state.runs.values())
      for (const key of historyKeysOf(state, run)) runs.set(key, run);
    return ({ keys, submittedAt, isDecisive }) => {
      // The summary may be all that is left of a success that the retained copy lacks.
      const retained = keys
        .flatMap((key) => runs.get(key) ?? [])
        .filter((run) => !isDecisive || hasDecisiveResult(run));
      const current =
        retained.length > 0 ? retained : keys.flatMap((key) => winners?.get(key) ?? []);
      return (
        isDeleted(state, keys) || current.some((one) => Math.floor(one.submittedAt) !== submittedAt)
      );
    };
  }

  /** Replaces segments with new ones that lack their obsolete, expired and outranked summaries. */
  *#rewrite(
    segments: readonly HistorySegment[],
    winners?: Winners,
  ): Flow<HistorySegment[] | Error> {
    const all: Row[][] = [];
    for (const segment of segments) {
      const bytes = yield* this.#init.store.read(segment.cid);
      if (bytes instanceof Error) return this.#leaveAlone(segment, bytes);
      const rows = decodeSegment(bytes);
      if (rows === undefined)
        return this.#leaveAlone(
          segment,
          new SkeinError('BLOB_INVALID', `cannot decode ${segment.cid}`),
        );
      all.push(rows);
    }
    const [isObsolete, horizon] = [this.#obsoleteTest(winners), this.#horizon()];
    const rows = distinctRows(all.flat().filter((row) => !isObsolete(row)));
    const added = yield* this.#writer.write(
      rows.filter(({ finishedAt }) => finishedAt >= horizon).sort(byPlace),
    );
    if (added instanceof Error) return added;
    const removed = segments.map(({ cid }) => cid);
    return (yield* this.#writer.record({ added, removed })) ?? added;
  }

  #leaveAlone({ cid }: HistorySegment, error: Error): Error {
    this.#unreadable.set(cid, this.#init.context.now() + UNREADABLE_MS);
    return error;
  }
}
