/** Who this disk is: without it a log is nobody's, and a wiped disk is a new member (PROTOCOL §1). */
import { decode } from 'cborg';
import { SkeinError } from '../../errors.ts';
import type { CellId, NodeId } from '../../core/lib/ids.ts';
import type { Disk } from '../../ports/disk.ts';
import { readU32 } from '../../protocol/bytes.ts';
import { crc32c } from './crc.ts';
import type { DiskGuard } from './disk-guard.ts';
import { DROPPED_FILE, IDENTITY_FILE, listStorage, type DiskReader } from './names.ts';
import { encodeSmall } from './small-file.ts';
import { removeFiles } from './snapshot-store.ts';
import { storeWhole } from './whole-file.ts';

export interface StorageIdentity {
  /** Whose log this is. A copy of this disk in another node is not that node's. */
  readonly nodeId: NodeId;
  /** Random per data directory. */
  readonly storageId: string;
  /** Cell whose log this is; '' = none yet. */
  readonly cellId: CellId | '';
}

/** @returns undefined when there is none. @throws SkeinError LOG_DAMAGED */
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
  throw new SkeinError('LOG_DAMAGED', 'the identity of this disk is damaged', {
    file: IDENTITY_FILE,
  });
}

/** Replaces the identity atomically: write, sync, rename, sync the folder. */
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
 * Removes everything, the identity first: a disk that lost its log but kept its identity could vote twice in one term.
 * The identity is renamed, not removed, and goes last: a log without either has lost it by accident, and is kept.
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
  // On a full disk it goes without: what is removed makes room.
  else
    disk.writeAt(DROPPED_FILE, 0, Uint8Array.of(0), guard.after('write dropped', settle, remove));
}
