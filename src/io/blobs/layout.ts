/** The layout of the blob directory. */
import type { Stats } from 'node:fs';
import { join } from 'node:path';
import type { Cid } from '../../core/lib/ids.ts';

export const WHOLE = 'whole';
export const MANIFESTS = 'manifests';
export const PARTS = 'parts';
/** The directory that holds an empty marker file for each pinned blob. */
export const PINS = 'pins';
/** The directory for temporary files whose CID is not known yet. */
export const NEW = 'new';
/** The directory for the journal's segments (journal.ts). */
export const JOURNAL = 'journal';
/** The file that short file lists share (list-table.ts). */
export const LISTS = 'lists';

/**
 * Returns the relative path of a blob. All blobs share one directory, so one directory sync covers
 * many of them.
 */
export function wholeFile(cid: Cid): string {
  return join(WHOLE, cid);
}

export function manifestFile(cid: Cid): string {
  return join(MANIFESTS, cid);
}

export function pinFile(cid: Cid): string {
  return join(PINS, cid);
}

/**
 * The seal is a fixed modification time that is set on every stored file. Any write, even through a
 * hard link, changes the time and so breaks the seal. The access time records when the blob was
 * last used.
 */
export const SEAL = new Date(946_684_800_000);

/**
 * The modification time that marks a small file as complete but not synced yet. The file gets the
 * final time `SEAL` only after the sync, because a power loss could still destroy its content.
 */
export const UNSYNCED = new Date(SEAL.getTime() - 1000);

/**
 * The modification time of a file that must be verified before use. This marker survives a crash
 * during verification.
 */
export const UNSEALED = new Date(SEAL.getTime() - 2000);

export function isUnsealed({ mtimeMs }: Pick<Stats, 'mtimeMs'>): boolean {
  return mtimeMs === UNSEALED.getTime();
}

export function isUnsynced({ mtimeMs }: Pick<Stats, 'mtimeMs'>): boolean {
  return mtimeMs === UNSYNCED.getTime();
}

export function isSealed({ mtimeMs }: Pick<Stats, 'mtimeMs'>): boolean {
  return mtimeMs === SEAL.getTime();
}
