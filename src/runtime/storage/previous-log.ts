/**
 * The old log that a node keeps while it joins a cell as a new member. The log's files are renamed
 * with the prefix `previous-`, which needs no disk space. A metadata file, `previous`, names the
 * cell that the node is joining. See src/runtime/storage/DESIGN.md.
 *
 * The metadata file is first written under the name `leaving`. Once it exists, the old log is never
 * opened as the current one, and a restart finishes the renaming.
 */
import type { CellId, LogIndex, NodeId } from '../../core/lib/ids.ts';
import type { Disk } from '../../ports/disk.ts';
import { wait, type Flow } from '../flow.ts';
import type { DiskGuard } from './disk-guard.ts';
import {
  DROPPED_FILE,
  IDENTITY_FILE,
  LEAVING_FILE,
  listStorage,
  PREVIOUS_FILE,
  PREVIOUS_PREFIX,
  type DiskReader,
} from './names.ts';
import { encodeSmall, readSmall } from './small-file.ts';
import { removeFiles } from './snapshot-store.ts';
import { storeWhole } from './whole-file.ts';

const DAMAGED_PREFIX = 'damaged-';

export interface PreviousLog {
  /** The cell that the log belongs to. */
  readonly cell: CellId;
  /** The last entry that is known to be committed. */
  readonly agreed: LogIndex;
  /** The cell that now has all the log's runs. For an evicted member, this is `cell` itself. */
  readonly target: CellId;
  /** The nodes that could lead `target`, as far as this node knows. */
  readonly targetNodes: readonly NodeId[];
  /** The index up to which `target` has imported the log, if that is known. */
  readonly imported?: LogIndex;
}

/** Reads the metadata of the previous log, or returns undefined if no log is kept. */
export function readPrevious(disk: DiskReader): PreviousLog | undefined {
  const fields = readSmall(disk, isLeaving(disk) ? LEAVING_FILE : PREVIOUS_FILE);
  if (!Array.isArray(fields)) return undefined;
  const [cell, agreed, target, targetNodes, imported] = fields as [
    CellId,
    LogIndex,
    CellId,
    NodeId[],
    LogIndex?,
  ];
  return { cell, agreed, target, targetNodes, ...(imported !== undefined && { imported }) };
}

/** Reports whether the current log was being set aside when the process ended. */
export function isLeaving(disk: DiskReader): boolean {
  return disk.list().includes(LEAVING_FILE);
}

/** Returns a view of the disk in which the previous log's files have their original names. */
export function previousFiles(disk: DiskReader): DiskReader {
  return {
    list: () => prefixed(disk).map((name) => name.slice(PREVIOUS_PREFIX.length)),
    read: (name) => disk.read(PREVIOUS_PREFIX + name),
  };
}

/**
 * Sets the current log aside as the previous log, replacing any existing previous log. The disk has
 * no identity file afterwards.
 */
export function* setAside(disk: Disk, guard: DiskGuard, previous: PreviousLog): Flow {
  yield* removePrevious(disk, guard);
  yield* write(disk, guard, LEAVING_FILE, previous);
  yield* finishSettingAside(disk, guard);
}

/**
 * Renames the log's files with the `previous-` prefix. The identity file is invalidated first,
 * because a member that kept its identity but lost its log could vote twice in one term.
 */
export function* finishSettingAside(disk: Disk, guard: DiskGuard): Flow {
  yield* renameLog(disk, guard, PREVIOUS_PREFIX);
  yield* rename(disk, guard, [[LEAVING_FILE, PREVIOUS_FILE]]);
}

/** Keeps a damaged log's files for the operator, in place of those of an earlier one. */
export function* keepDamaged(disk: Disk, guard: DiskGuard): Flow {
  const earlier = disk.list().filter((name) => name.startsWith(DAMAGED_PREFIX));
  if (earlier.length > 0) yield* wait((done) => removeFiles(disk, guard, earlier, done));
  yield* renameLog(disk, guard, DAMAGED_PREFIX);
}

function* renameLog(disk: Disk, guard: DiskGuard, prefix: string): Flow {
  if (disk.list().includes(IDENTITY_FILE))
    yield* rename(disk, guard, [[IDENTITY_FILE, DROPPED_FILE]]);
  const { segments, snapshots } = listStorage(disk);
  const files = [...snapshots, ...segments].map(({ file }) => file);
  yield* rename(
    disk,
    guard,
    files.map((file) => [file, prefix + file]),
  );
}

export function* updatePrevious(disk: Disk, guard: DiskGuard, previous: PreviousLog): Flow {
  yield* write(disk, guard, PREVIOUS_FILE, previous);
}

/**
 * Removes the previous log, or the remains of an interrupted removal. The metadata file is deleted
 * first, so a partly removed log is never used.
 */
export function* removePrevious(disk: Disk, guard: DiskGuard): Flow {
  if (disk.list().includes(PREVIOUS_FILE))
    yield* wait((done) => removeFiles(disk, guard, [PREVIOUS_FILE], done));
  const files = prefixed(disk);
  if (files.length > 0) yield* wait((done) => removeFiles(disk, guard, files, done));
}

function prefixed(disk: DiskReader): string[] {
  return disk.list().filter((name) => name.startsWith(PREVIOUS_PREFIX));
}

function* write(disk: Disk, guard: DiskGuard, name: string, previous: PreviousLog): Flow {
  const { cell, agreed, target, targetNodes, imported } = previous;
  const bytes = encodeSmall([
    cell,
    agreed,
    target,
    targetNodes,
    ...(imported === undefined ? [] : [imported]),
  ]);
  yield* wait((done) => storeWhole(disk, guard, name, () => [bytes], done));
}

function* rename(disk: Disk, guard: DiskGuard, pairs: readonly [string, string][]): Flow {
  for (const [from, to] of pairs)
    while (!(yield* guard.fits(`rename ${from}`, (done) => disk.rename(from, to, done))))
      yield* wait((done) => guard.whenSpace(done));
  yield* guard.done('sync folder', (done) => disk.syncFolder(done));
}
