/**
 * Reads a log back after a restart. It never writes: repairs, such as truncating a torn tail or
 * removing leftovers, are passed to the `LogStore`, which performs them first. Offline tools and
 * the simulator's checkers can therefore use it on a copy of a disk.
 *
 * Frames are written and synced one at a time, so any frame with a successor was synced. Hence:
 * 1. A bad last frame with nothing intact after it is a write that a crash interrupted. It was
 *    never acknowledged, so it is truncated. Trailing zeros are padding, not a bad frame.
 * 2. A bad frame followed by an intact frame or another segment is corruption of synced data.
 * 3. A snapshot that is ahead of the log or conflicts with it was stored just before a crash, and
 *    its mark is missing. It holds only committed state, so the log is reset to it.
 *    See sim/mutants/README.md.
 */
import type { LogIndex } from '../../core/lib/ids.ts';
import { isSkeinError } from '../../errors.ts';
import type { Entry, HardState, SnapshotMeta } from '../../core/raft/types.ts';
import type { LogPosition } from './frame.ts';
import {
  listStorage,
  segmentFile,
  snapshotFile,
  type DiskReader,
  type SegmentFile,
  type SnapshotFile,
} from './names.ts';
import { LogReplay } from './replay.ts';
import { scanSegmentInSlices, type Expected, type SegmentScan } from './scan.ts';
import { decodeSnapshotInSlices, type Snapshot } from './snapshot-file.ts';
import { runToCompletion, type Slice } from '../../core/lib/slice.ts';

export interface Damage {
  readonly file: string;
  readonly offset: number;
  readonly reason: string;
  /** Set if the data is intact but was written by a version of Skein that this one cannot read. */
  readonly foreign?: true;
}

export interface SegmentState {
  readonly sequence: number;
  /** Earlier segments may be removed once a snapshot covers this index. */
  readonly startIndex: LogIndex;
}

export type Repair =
  | { readonly type: 'remove'; readonly file: string }
  | { readonly type: 'truncate'; readonly file: string; readonly length: number };

/** The state that the `LogStore` needs to append to the recovered log. */
export interface WriterState {
  readonly segments: readonly SegmentState[];
  /** The end of the last intact frame in the last segment. */
  readonly offset: number;
  /**
   * The sequence number of the last intact frame. `link` is its CRC. Both are 0 if there is none.
   */
  readonly frameSequence: number;
  readonly link: number;
  /**
   * The last entry in the log's frames. It ignores a stored snapshot to which the log has not been
   * reset yet.
   */
  readonly last: LogPosition;
  /** The stored snapshots that were not found to be corrupt, newest first. */
  readonly snapshots: readonly LogPosition[];
  /**
   * Set if a snapshot supersedes the log, but the frame that resets the log to it has not been
   * written yet.
   */
  readonly reset: SnapshotMeta | undefined;
  readonly repairs: readonly Repair[];
}

export type StoredLog = Pick<Recovered, 'snapshot' | 'entries'>;

export interface Recovered {
  readonly hard: HardState;
  readonly snapshot: Snapshot | undefined;
  /** The contiguous entries after the snapshot. */
  readonly entries: readonly Entry[];
  /** Whether nothing was ever written to this log. */
  readonly empty: boolean;
  /** Whether the last frame was incomplete and has been left out. */
  readonly torn: boolean;
  /**
   * Set if the log is corrupt, in which case the disk must not vote. The other fields hold what was
   * readable before the corruption.
   */
  readonly damage?: Damage;
  /** The names of corrupt snapshot files. Recovery uses an older snapshot plus the log instead. */
  readonly skipped: readonly string[];
  readonly writer: WriterState;
}

interface LogRead {
  readonly replay: LogReplay;
  readonly segments: SegmentState[];
  readonly repairs: Repair[];
  offset: number;
  next: Expected | undefined;
  torn: boolean;
  damage: Damage | undefined;
}

export function recoverLog(disk: DiskReader): Recovered {
  return runToCompletion((slice) => recoverLogInSlices(disk, slice));
}

/** The files must not change until the generator has finished. */
export function* recoverLogInSlices(
  disk: DiskReader,
  slice: Slice,
): Generator<undefined, Recovered> {
  const files = listStorage(disk);
  const run = newestRun(files.segments);
  const log = yield* readLog(disk, run, slice);
  const skipped: string[] = [];
  const snapshot = yield* newestSnapshot(disk, files.snapshots, log.replay, skipped, slice);
  const damage = log.damage ?? gap(files.snapshots, snapshot, log, skipped);
  const reset =
    snapshot !== undefined && isAhead(snapshot.meta, log.replay) ? snapshot.meta : undefined;
  const unneeded = files.segments
    .slice(0, files.segments.length - run.length)
    .map(({ file }) => file);
  const repairs: Repair[] = [...log.repairs];
  for (const file of [...files.temporary, ...unneeded, ...skipped])
    repairs.push({ type: 'remove', file });
  return {
    hard: reset === undefined ? log.replay.hard : raised(log.replay.hard, reset),
    snapshot,
    entries: reset === undefined ? entriesAfter(log.replay, snapshot) : [],
    empty: log.segments.length === 0 && files.snapshots.length === 0 && damage === undefined,
    torn: log.torn,
    ...(damage === undefined ? {} : { damage }),
    skipped,
    writer: {
      segments: log.segments,
      offset: log.offset,
      frameSequence: log.next === undefined ? 0 : log.next.sequence - 1,
      link: log.next?.link ?? 0,
      last: log.replay.last,
      snapshots: files.snapshots.filter(({ file }) => !skipped.includes(file)),
      reset,
      repairs: damage === undefined ? repairs : [],
    },
  };
}

/**
 * Returns the newest contiguous segments. Segments before a gap are left from an interrupted
 * removal, which is harmless if a snapshot covers them (see `gap`).
 */
function newestRun(segments: readonly SegmentFile[]): readonly SegmentFile[] {
  let first = segments.length - 1;
  while (first > 0 && segments[first - 1]!.sequence === segments[first]!.sequence - 1) first -= 1;
  return segments.slice(Math.max(first, 0));
}

function* readLog(
  disk: DiskReader,
  run: readonly SegmentFile[],
  slice: Slice,
): Generator<undefined, LogRead> {
  const next = run[0] === undefined || run[0].sequence === 1 ? { sequence: 1, link: 0 } : undefined;
  const log: LogRead = {
    replay: new LogReplay(),
    segments: [],
    repairs: [],
    offset: 0,
    next,
    torn: false,
    damage: undefined,
  };
  for (const segment of run) {
    const scan = yield* scanSegmentInSlices(disk.read(segment.file), log.next, slice);
    replaySegment(log, segment, scan);
    if (log.damage !== undefined) break;
    const isLast = segment === run.at(-1);
    if (scan.fault === undefined && scan.frames.length > 0) continue;
    endTorn(log, segment, scan, isLast);
  }
  return log;
}

function replaySegment(log: LogRead, segment: SegmentFile, scan: SegmentScan): void {
  for (const [position, frame] of scan.frames.entries()) {
    const place = position > 0 ? 'inner' : log.segments.length === 0 ? 'run' : 'segment';
    try {
      log.replay.apply(frame.payload, place);
    } catch (error) {
      if (!isSkeinError(error, 'FRAME_INVALID')) throw error;
      log.damage = { file: segment.file, offset: frame.offset, reason: error.message };
      return;
    }
    const { mark, start } = frame.payload;
    if (position === 0)
      log.segments.push({
        sequence: segment.sequence,
        startIndex: mark?.index ?? start?.index ?? 0,
      });
    log.next = { sequence: frame.sequence + 1, link: frame.crc };
  }
  if (scan.frames.length > 0) log.offset = scan.end;
}

/** Decides whether an empty segment or a bad final frame is padding, a torn write or corruption. */
function endTorn(log: LogRead, segment: SegmentFile, scan: SegmentScan, isLast: boolean): void {
  const { offset, reason, torn, foreign } = scan.fault ?? {
    offset: 0,
    reason: 'the segment is empty',
    torn: true,
    foreign: undefined,
  };
  // The data was synced if a later segment exists, or if all earlier segments are gone. A segment
  // is started only after all earlier data is synced, and is removed only after a later one is
  // synced.
  const wasSynced =
    !isLast || (scan.frames.length === 0 && log.segments.length === 0 && segment.sequence > 1);
  if (!torn || wasSynced) {
    log.damage = { file: segment.file, offset, reason, ...(foreign && { foreign }) };
    return;
  }
  // Padding needs no repair, because the `LogStore` replaces the segment with a copy of its frames.
  if (scan.frames.length > 0 && scan.fault?.blank === true) return;
  log.torn = true;
  if (scan.frames.length === 0) log.repairs.push({ type: 'remove', file: segment.file });
  else log.repairs.push({ type: 'truncate', file: segment.file, length: scan.end });
}

/** Returns the newest intact snapshot that the log can continue from. */
function* newestSnapshot(
  disk: DiskReader,
  files: readonly SnapshotFile[],
  log: LogReplay,
  skipped: string[],
  slice: Slice,
): Generator<undefined, Snapshot | undefined> {
  for (const { file, index, term } of files) {
    if (index < log.base.index) return undefined;
    const snapshot = yield* readSnapshot(disk, file, slice);
    if (snapshot !== undefined && snapshot.meta.index === index && snapshot.meta.term === term)
      return snapshot;
    skipped.push(file);
  }
  return undefined;
}

function* readSnapshot(
  disk: DiskReader,
  file: string,
  slice: Slice,
): Generator<undefined, Snapshot | undefined> {
  try {
    return yield* decodeSnapshotInSlices(disk.read(file), slice);
  } catch (error) {
    if (!isSkeinError(error, 'FRAME_INVALID')) throw error;
    return undefined;
  }
}

/**
 * Checks for missing data between the snapshot and the log, and describes the damage if there is
 * any.
 */
function gap(
  files: readonly SnapshotFile[],
  snapshot: Snapshot | undefined,
  log: LogRead,
  skipped: readonly string[],
): Damage | undefined {
  const { base } = log.replay;
  const newest = files[0];
  if (newest !== undefined && log.segments.length === 0) {
    return { file: newest.file, offset: 0, reason: 'there is a snapshot, but its log is missing' };
  }
  // A corrupt snapshot that is ahead of the log means data loss. It was complete when stored and
  // may have been in use, and the older log cannot replace it.
  const lost = files.find((file) => skipped.includes(file.file) && isAhead(file, log.replay));
  if (lost !== undefined)
    return {
      file: lost.file,
      offset: 0,
      reason: `the snapshot is damaged, and the log ends at ${log.replay.last.index}`,
    };
  if (snapshot !== undefined || base.index === 0) return undefined;
  if (skipped[0] !== undefined) {
    return {
      file: skipped[0],
      offset: 0,
      reason: `the snapshot is damaged, and the log before entry ${base.index} is missing`,
    };
  }
  const first = segmentFile(log.segments[0]?.sequence ?? 1);
  const reason =
    newest === undefined
      ? 'there is no snapshot'
      : `the newest snapshot, ${snapshotFile(newest.index, newest.term)}, ends earlier`;
  return { file: first, offset: 0, reason: `the log starts after ${base.index}, but ${reason}` };
}

function isAhead({ index, term }: LogPosition, log: LogReplay): boolean {
  if (index > log.last.index) return true;
  const known = log.termAt(index);
  return known !== 0 && known !== term;
}

function entriesAfter(log: LogReplay, snapshot: Snapshot | undefined): readonly Entry[] {
  if (snapshot === undefined) return log.entries;
  return log.entries.slice(snapshot.meta.index - log.base.index);
}

/**
 * Raises the stored term to the snapshot's term. The node crashed before persisting that term, so
 * it cannot have voted in it.
 */
function raised(hard: HardState, { term }: SnapshotMeta): HardState {
  return hard.term >= term ? hard : { term, votedFor: '' };
}
