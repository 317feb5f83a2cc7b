/**
 * The file names in a cell's storage: `log-<segment>`, `snapshot-<index>-<term>`, `identity` (or
 * `dropped`) and `reserve`. Numbers have 16 hex digits, so names sort numerically. Incomplete files
 * end in `.tmp`.
 */
import type { LogIndex, Term } from '../../core/lib/ids.ts';
import type { Disk } from '../../ports/disk.ts';

/** The disk operations needed to read a log. A copy of a disk also provides them. */
export type DiskReader = Pick<Disk, 'list' | 'read'>;

export const IDENTITY_FILE = 'identity';
/** The file that reserves disk space for the log. */
export const RESERVE_FILE = 'reserve';
export const TEMPORARY_SUFFIX = '.tmp';
/**
 * This marker replaces the identity file while a replicated log is being deleted. If it exists at
 * startup, the remaining log files are deleted too.
 */
export const DROPPED_FILE = 'dropped';
/**
 * `PREVIOUS_FILE` describes the old log that a node keeps while it joins another cell. That log's
 * files are renamed with `PREVIOUS_PREFIX`. See `previous-log.ts`.
 */
export const PREVIOUS_FILE = 'previous';
export const PREVIOUS_PREFIX = 'previous-';
/** The temporary name of `PREVIOUS_FILE` while the old log's files are being renamed. */
export const LEAVING_FILE = 'leaving';

const SEGMENT = /^log-([0-9a-f]{16})$/;
const SNAPSHOT = /^snapshot-([0-9a-f]{16})-([0-9a-f]{16})$/;

export interface SegmentFile {
  readonly file: string;
  /** The segment number, starting at 1 and increasing by one. */
  readonly sequence: number;
}

export interface SnapshotFile {
  readonly file: string;
  readonly index: LogIndex;
  readonly term: Term;
}

export interface StorageFiles {
  /** The segments, oldest first. */
  readonly segments: readonly SegmentFile[];
  /** The snapshots, newest first. */
  readonly snapshots: readonly SnapshotFile[];
  /** Files left by interrupted writes. */
  readonly temporary: readonly string[];
}

export function segmentFile(sequence: number): string {
  return `log-${hex(sequence)}`;
}

export function snapshotFile(index: LogIndex, term: Term): string {
  return `snapshot-${hex(index)}-${hex(term)}`;
}

/** Lists the log's files, ignoring files with other names. */
export function listStorage(disk: DiskReader): StorageFiles {
  const segments: SegmentFile[] = [];
  const snapshots: SnapshotFile[] = [];
  const temporary: string[] = [];
  for (const file of disk.list()) {
    const segment = SEGMENT.exec(file);
    const snapshot = SNAPSHOT.exec(file);
    if (segment !== null) segments.push({ file, sequence: number(segment[1]) });
    else if (snapshot !== null)
      snapshots.push({ file, index: number(snapshot[1]), term: number(snapshot[2]) });
    else if (isTemporary(file)) temporary.push(file);
  }
  segments.sort((a, b) => a.sequence - b.sequence);
  snapshots.sort((a, b) => b.index - a.index || b.term - a.term);
  return { segments, snapshots, temporary };
}

/**
 * Whether the file is a temporary segment or snapshot. A temporary identity is excluded, because it
 * may be overwritten while the log is being repaired.
 */
function isTemporary(file: string): boolean {
  if (!file.endsWith(TEMPORARY_SUFFIX)) return false;
  const name = file.slice(0, -TEMPORARY_SUFFIX.length);
  return SNAPSHOT.test(name) || SEGMENT.test(name);
}

function hex(value: number): string {
  return value.toString(16).padStart(16, '0');
}

function number(digits: string | undefined): number {
  return Number.parseInt(digits ?? '', 16);
}
