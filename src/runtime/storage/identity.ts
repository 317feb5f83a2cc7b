/**
 * The identity file, which ties a log to a node, a disk and a cell. A wiped disk gets a new
 * identity and is a new member. See src/runtime/storage/DESIGN.md.
 */
import { decode } from 'cborg';
import { SkeinError } from '../../errors.ts';
import type { CellId, NodeId } from '../../core/lib/ids.ts';
import type { Disk } from '../../ports/disk.ts';
import { readU32 } from '../../protocol/encoding/bytes.ts';
import { crc32c } from './crc.ts';
import type { DiskGuard } from './disk-guard.ts';
import { DROPPED_FILE, IDENTITY_FILE, listStorage, type DiskReader } from './names.ts';
import { encodeSmall } from './small-file.ts';
import { removeFiles } from './snapshot-store.ts';
import { storeWhole } from './whole-file.ts';

export interface StorageIdentity {
  /** The node that owns the log. Another node cannot use a copy of this disk. */
  readonly nodeId: NodeId;
  /** A random ID, unique to the data directory. */
  readonly storageId: string;
  /** The cell that the log belongs to; '' if there is none yet. */
  readonly cellId: CellId | '';
}

/**
 * Reads the identity, or returns undefined if there is none.
 * @throws SkeinError LOG_DAMAGED
 */
export function readIdentity(disk: DiskReader): StorageIdentity | undefined {
  if (!disk.list().includes(IDENTITY_FILE)) return undefined;
  const bytes = disk.read(IDENTITY_FILE);
  const end = bytes.length - 4;
  const isWhole = end > 0 && readU32(bytes, end) === crc32c(bytes, 0, end);
  const fields: unknown = isWhole ? decode(bytes.subarray(0, end)) : undefined;
  if (
    Array.isArray(fields) &&
    fields.length === 3 &&
    fields.every((field) => typeof field === 'string')
  ) {
    const [nodeId, storageId, cellId] = fields as [NodeId, string, CellId];
    return { nodeId, storageId, cellId };
  }
  throw new SkeinError('LOG_DAMAGED', 'the identity file is damaged', {
    file: IDENTITY_FILE,
  });
}

/** Replaces the identity atomically: write, sync, rename, sync the directory. */
export function writeIdentity(
  disk: Disk,
  guard: DiskGuard,
  identity: StorageIdentity,
  done: () => void,
): void {
  const bytes = encodeSmall([identity.nodeId, identity.storageId, identity.cellId]);
  storeWhole(disk, guard, IDENTITY_FILE, () => [bytes], done);
}

/**
 * Removes the log and the identity file. The identity is first renamed to `dropped`, because a
 * member that kept its identity but lost its log could vote twice in one term. `dropped` is deleted
 * last: it tells recovery that the removal was deliberate. A log with neither file is assumed to
 * have lost its identity by accident, and is kept.
 */
export function wipeStorage(disk: Disk, guard: DiskGuard, done: () => void): void {
  const { temporary, snapshots, segments } = listStorage(disk);
  const rest = [...temporary, ...[...snapshots, ...segments].map(({ file }) => file)];
  const present = disk.list();
  const remove = (): void =>
    removeFiles(disk, guard, rest, () => removeFiles(disk, guard, [DROPPED_FILE], done));
  const settle = (): void => disk.syncFolder(guard.after('sync folder', remove));
  if (present.includes(IDENTITY_FILE))
    disk.rename(IDENTITY_FILE, DROPPED_FILE, guard.after('rename identity', settle));
  else if (present.includes(DROPPED_FILE)) remove();
  else if (rest.length === 0) done();
  // If the disk is too full for the `dropped` marker, proceed without it, since the removal frees
  // space.
  else
    disk.writeAt(DROPPED_FILE, 0, Uint8Array.of(0), guard.after('write dropped', settle, remove));
}
