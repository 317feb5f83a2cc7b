/** Looks which leftovers are still in a destination, and removes those that are safe to remove. */
import { lstatSync, readdirSync, readlinkSync, rmdirSync, unlinkSync, type Stats } from 'node:fs';
import { join } from 'node:path';
import type { LeftoverAction } from '../../../core/cell/spec/shares/result-identity.ts';
import { foldedPath, parentsOf } from '../../../core/cell/spec/shares/publishing.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { errorMessage, tryOr } from '../../../errors.ts';
import { hashFile } from '../../blobs/import-file.ts';
import { pathsOf, UNKNOWN_VERSION, type Leftover, type RecordUpdate } from './result-record.ts';

interface Remaining {
  readonly path: string;
  /** Why `remove` leaves the file, or '' if no reason is known. */
  readonly reason: string;
}

export interface Sweep {
  readonly remaining: readonly Remaining[];
  readonly removed: readonly string[];
  /** The leftovers that no longer exist, including the removed ones. */
  readonly gone: ReadonlySet<string>;
}

export const NOTHING_LEFT: Sweep = { remaining: [], removed: [], gone: new Set() };

interface SweepOptions {
  readonly action: LeftoverAction;
  /** The directories of the new results, which stay even if they are empty. */
  readonly directories: ReadonlySet<string>;
  readonly signal: AbortSignal;
}

export async function sweepLeftovers(
  root: string,
  { record, leftovers }: RecordUpdate,
  { action, directories, signal }: SweepOptions,
): Promise<Sweep> {
  if (action === 'keep' || leftovers.length === 0) return NOTHING_LEFT;
  const remaining: Remaining[] = [];
  const removed: string[] = [];
  const gone = new Set<string>();
  const isAlias = aliasTest(root, pathsOf(record));
  for (const leftover of leftovers.toSorted((a, b) => (a.path < b.path ? -1 : 1))) {
    signal.throwIfAborted();
    const { path } = leftover;
    try {
      if (statsAt(root, path)?.isDirectory() !== false || isAlias(path)) {
        gone.add(path);
        continue;
      }
      const reason = action === 'remove' ? await remove(root, leftover) : recordedReason(leftover);
      if (action === 'remove' && reason === '') removed.push(path);
      else remaining.push({ path, reason });
    } catch (error) {
      remaining.push({ path, reason: errorMessage(error) });
    }
  }
  const emptied = [...new Set(removed.flatMap(parentsOf))].filter((path) => !directories.has(path));
  for (const path of emptied.sort((a, b) => b.length - a.length))
    tryOr(() => rmdirSync(join(root, path)), undefined);
  return { remaining, removed, gone: new Set([...gone, ...removed]) };
}

export function linkVersion(link: string): string {
  return `symlink ${readlinkSync(link)}`;
}

function recordedReason({ version, isReplaced }: Leftover): string {
  if (version === UNKNOWN_VERSION) return 'there is no record that this module wrote it';
  return isReplaced ? '' : 'it may belong to another item, output or command';
}

/** Returns the reason why the file stays, or ''. */
async function remove(root: string, leftover: Leftover): Promise<string> {
  const { path, version } = leftover;
  const reason = recordedReason(leftover);
  if (reason !== '') return reason;
  if (parentsOf(path).some((parent) => statsAt(root, parent)?.isSymbolicLink()))
    return 'its path leads through a symlink';
  const file = join(root, path);
  if ((await versionOf(file)) !== version) return 'it has been changed';
  unlinkSync(file);
  return '';
}

/** Returns undefined for a special file, and for one that changes while it is read. */
async function versionOf(file: string): Promise<string | undefined> {
  const before = lstatSync(file);
  if (before.isSymbolicLink()) return linkVersion(file);
  if (!before.isFile()) return undefined;
  const { cid } = await hashFile(file);
  const after = lstatSync(file);
  return after.mtimeMs === before.mtimeMs && after.size === before.size ? cid : undefined;
}

/**
 * Returns a test for whether a path is only another spelling of a recorded file, on a disk that
 * ignores case. It reads directories, because some file servers make up inode numbers.
 */
function aliasTest(root: string, recorded: ReadonlySet<string>): (path: string) => boolean {
  const spellings = Map.groupBy(recorded, foldedPath);
  const listings = new Map<string, ReadonlySet<string>>();
  const isMisspelt = (path: string): boolean => {
    if (statsAt(root, path) === undefined) return false;
    let directory = root;
    for (const name of path.split('/')) {
      const names = getOrCreate(listings, directory, () => new Set(readdirSync(directory)));
      if (!names.has(name)) return true;
      directory = join(directory, name);
    }
    return false;
  };
  return (path) => {
    const similar = spellings.get(foldedPath(path)) ?? [];
    return similar.length > 1 && similar.some(isMisspelt);
  };
}

function statsAt(root: string, path: string): Stats | undefined {
  try {
    return lstatSync(join(root, path), { throwIfNoEntry: false });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOTDIR') return undefined;
    throw error;
  }
}
