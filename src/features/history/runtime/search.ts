/**
 * Adds the expired runs to a page of the history. It visits the segments from the newest on, until
 * the page is full, and keeps nothing in memory afterwards.
 */
import { historyKeysOf, isDeleted } from '../core/deletions.ts';
import { markOf } from '../core/mark.ts';
import { segmentsOf } from '../core/segments.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type {
  HistoryGap,
  HistoryPage,
  HistoryPlace,
  HistoryQuery,
  HistoryRun,
  StoredSummary,
} from '../../../runtime/api/history.ts';
import type { StateBlobAccess } from '../../../runtime/blobs/state-blobs.ts';
import { all, type Flow } from '../../../runtime/flow.ts';
import { conditionsOf } from './columns.ts';
import {
  byPlace,
  byPrecedence,
  findEntry,
  linesOf,
  parseEntry,
  type IndexEntry,
} from './format.ts';
import { HISTORY_PAGE_LENGTH_MAX } from './limits.ts';
import { isAfterCursor, periodOf } from './retained-page.ts';
import { SegmentReader } from './segment-reader.ts';
import { withUserPaths } from '../../../core/lib/paths/exec-item.ts';

const SEGMENTS_AT_ONCE_MAX = 8;

interface Hit extends IndexEntry {
  readonly reader: SegmentReader;
}

/** @param retained The page of the runs in the state, made from the state as it is now. */
export function* withExpiredRuns(
  state: CellState,
  query: HistoryQuery,
  retained: HistoryPage,
  store: StateBlobAccess,
): Flow<HistoryPage> {
  const [from, to] = periodOf(query);
  // Expired runs that follow a full page of retained ones cannot be on this page.
  const earliest = retained.next?.submittedAt ?? from;
  const readers = segmentsOf(state)
    .filter((segment) => segment.from <= to && segment.to >= earliest)
    .sort((a, b) => b.to - a.to)
    .map((segment) => new SegmentReader(store, segment));
  const found = yield* search(state, query, retained.runs, readers, earliest);

  const runs: HistoryRun[] = [];
  let [taken, length] = [0, 0];
  for (const one of found) {
    if (taken >= query.limit || length > HISTORY_PAGE_LENGTH_MAX) break;
    taken++;
    const run = 'reader' in one ? yield* expiredRun(one) : one;
    if (run === undefined) continue;
    runs.push(run);
    length += JSON.stringify(run).length;
  }
  const hasMore = retained.next !== null || found.length > taken;
  const next = hasMore ? found[taken - 1]! : undefined;
  const end = next?.submittedAt ?? from;
  const gaps = gapsOf(state, readers).filter((gap) => gap.from <= to && gap.to >= end);
  return { runs, next: next ? { submittedAt: next.submittedAt, keys: next.keys } : null, gaps };
}

/** Returns the runs of the page, and the one that follows them. */
function* search(
  state: CellState,
  query: HistoryQuery,
  retained: readonly HistoryRun[],
  readers: readonly SegmentReader[],
  earliest: number,
): Flow<(HistoryRun | Hit)[]> {
  const conditions = conditionsOf(query);
  const [, latest] = periodOf(query);
  const runs = readers.length === 0 ? [] : [...state.runs.values()];
  const retainedKeys = new Set(runs.flatMap((run) => historyKeysOf(state, run)));
  const isHidden = ({ keys }: HistoryPlace): boolean =>
    keys.some((key) => retainedKeys.has(key)) || isDeleted(state, keys);
  let found: (HistoryRun | Hit)[] = [...retained];
  const matches: number[][] = [];
  for (const [turn, reader] of readers.entries()) {
    const floor = Math.max(earliest, found[query.limit]?.submittedAt ?? 0);
    if (reader.segment.to < floor) break;
    for (const passed of readers) if (passed.segment.from > reader.segment.to) passed.release();
    if (turn === matches.length) {
      // Most pages end in the first segments, so the number that is read at once grows gradually.
      const batch = readers.slice(turn, turn + Math.min(turn + 1, SEGMENTS_AT_ONCE_MAX));
      matches.push(...(yield* all(batch.map((one) => one.matching(conditions)))));
    }
    const positions = matches[turn]!;
    matches[turn] = [];
    const lines = positions.length === 0 ? [] : linesOf(yield* reader.index());
    const hits: Hit[] = [];
    for (const at of lines.length === 0 ? [] : positions) {
      const hit = { ...parseEntry(lines[at]!), reader };
      if (hit.submittedAt < floor || hits.length > query.limit) break;
      if (hit.submittedAt > latest || !isAfterCursor(query, hit) || isHidden(hit)) continue;
      if (!(yield* isOutranked(hit, readers))) hits.push(hit);
    }
    found = [...found, ...hits].sort(byPlace).slice(0, query.limit + 1);
  }
  return found;
}

/** Whether another segment has a summary of the same run that counts instead, whatever it says. */
function* isOutranked(hit: Hit, readers: readonly SegmentReader[]): Flow<boolean> {
  for (const other of readers) {
    const { from, to, cid } = other.segment;
    if (other === hit.reader || hit.submittedAt < from || hit.submittedAt > to) continue;
    const index = yield* other.index();
    for (const key of hit.keys) {
      const rival = findEntry(index, key);
      if (rival?.submittedAt !== hit.submittedAt) continue;
      const order = byPrecedence(rival, hit);
      if (order < 0 || (order === 0 && cid < hit.reader.segment.cid)) return true;
    }
  }
  return false;
}

function* expiredRun(hit: Hit): Flow<HistoryRun | undefined> {
  const summary = yield* hit.reader.summary(hit);
  return summary && { ...withExecPaths(summary), keys: hit.keys, hasDetails: false };
}

/** A stored summary may have the internal path of the file on which a `skein exec` failed. */
function withExecPaths(summary: StoredSummary): StoredSummary {
  const { name, reason, failure } = summary;
  if (name !== 'exec' || failure === undefined) return summary;
  const [module, message] = [withUserPaths(failure.module), withUserPaths(failure.message)];
  return { ...summary, reason: withUserPaths(reason), failure: { ...failure, module, message } };
}

function gapsOf(state: CellState, readers: readonly SegmentReader[]): HistoryGap[] {
  const { dropped } = markOf(state);
  const gaps = readers
    .filter(({ error }) => error !== undefined)
    .map(({ segment: { from, to, runs } }): HistoryGap => ({
      cause: 'unavailable',
      from,
      to,
      runs,
    }));
  return dropped.runs === 0 ? gaps : [...gaps, { cause: 'dropped', ...dropped }];
}
