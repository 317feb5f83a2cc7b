/**
 * Names of the files of one cell's disk. Numbers are 16 hex digits, so that names sort as the numbers do:
 * `log-<segment>`, `snapshot-<index>-<term>`, `identity` (or `dropped`), `reserve`; a file that is not finished yet ends
 * in `.tmp`.
 */
import type { LogIndex, Term } from '../../core/lib/ids.ts';
import type { Disk } from '../../ports/disk.ts';

/** What reading a log back needs: also a copy of a disk will do. */
export type DiskReader = Pick<Disk, 'list' | 'read'>;

export const IDENTITY_FILE = 'identity';
/** Room that is set aside for the log. */
export const RESERVE_FILE = 'reserve';
export const TEMPORARY_SUFFIX = '.tmp';
/** Takes the place of the identity while a log is removed, which others hold: what is left beside it goes as well. */
export const DROPPED_FILE = 'dropped';
/** The record of the log that a joining node keeps, and the prefix of that log's files (`previous-log.ts`). */
export const PREVIOUS_FILE = 'previous';
export const PREVIOUS_PREFIX = 'previous-';
/** The name of that record until all files have been renamed. */
export const LEAVING_FILE = 'leaving';

const SEGMENT = /^log-([0-9a-f]{16})$/;
const SNAPSHOT = /^snapshot-([0-9a-f]{16})-([0-9a-f]{16})$/;

export interface SegmentFile {
  readonly file: string;
  /** From 1, rises by one per segment. */
  readonly sequence: number;
}

export interface SnapshotFile {
  readonly file: string;
  readonly index: LogIndex;
  readonly term: Term;
}

export interface StorageFiles {
  /** By rising sequence. */
  readonly segments: readonly SegmentFile[];
  /** Newest first. */
  readonly snapshots: readonly SnapshotFile[];
  /** What an interrupted write left behind. */
  readonly temporary: readonly string[];
}

export function segmentFile(sequence: number): string {
  return `log-${hex(sequence)}`;
}

export function snapshotFile(index: LogIndex, term: Term): string {
  return `snapshot-${hex(index)}-${hex(term)}`;
}

/** Files with other names are left alone. */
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

/** Of the log. What is left of an identity is not: the next one is written over it, perhaps while the log is repaired. */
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
