/** Looks which leftovers are still in a destination, and moves or removes those for which that is safe. */
import {
  lstatSync,
  readdirSync,
  readlinkSync,
  renameSync,
  rmdirSync,
  unlinkSync,
  type Stats,
} from 'node:fs';
import { join } from 'node:path';
import type { LeftoverAction } from '../../../core/cell/spec/shares/result-identity.ts';
import { foldedPath, parentsOf } from '../../../core/cell/spec/shares/publishing.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { errorMessage, tryOr } from '../../../errors.ts';
import { hashFile } from '../../blobs/import-file.ts';
import { hiddenBackup } from '../backups.ts';
import { pathsOf, UNKNOWN_VERSION, type Leftover, type RecordUpdate } from './result-record.ts';

interface Remaining {
  readonly path: string;
  /** Why the file may not be removed, or '' if no reason is known. */
  readonly reason: string;
}

export interface Sweep {
  readonly remaining: readonly Remaining[];
  readonly removed: readonly string[];
  /** The leftovers that are now in the hidden directory. */
  readonly moved: readonly string[];
  /** The leftovers that no longer exist, including the removed and the moved ones. */
  readonly gone: ReadonlySet<string>;
}

export const NOTHING_LEFT: Sweep = { remaining: [], removed: [], moved: [], gone: new Set() };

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
  const [removed, moved]: [string[], string[]] = [[], []];
  const gone = new Set<string>();
  const isAlias = aliasTest(root, pathsOf(record));
  for (const leftover of leftovers.toSorted((a, b) => (a.path < b.path ? -1 : 1))) {
    signal.throwIfAborted();
    const { path, relation } = leftover;
    if (action !== 'remove' && relation === 'apart') continue;
    try {
      if (statsAt(root, path)?.isDirectory() !== false || isAlias(path)) {
        gone.add(path);
        continue;
      }
      const isDue = action === 'remove' || relation === 'superseded';
      const reason = isDue ? await reasonToKeep(root, leftover) : recordedReason(leftover);
      if (!isDue || reason !== '') remaining.push({ path, reason });
      else if (action === 'remove') {
        unlinkSync(join(root, path));
        removed.push(path);
      } else {
        renameSync(join(root, path), hiddenBackup(root, path));
        moved.push(path);
      }
    } catch (error) {
      remaining.push({ path, reason: errorMessage(error) });
    }
  }
  const taken = [...removed, ...moved];
  const emptied = [...new Set(taken.flatMap(parentsOf))].filter((path) => !directories.has(path));
  for (const path of emptied.sort((a, b) => b.length - a.length))
    tryOr(() => rmdirSync(join(root, path)), undefined);
  return { remaining, removed, moved, gone: new Set([...gone, ...taken]) };
}

export function linkVersion(link: string): string {
  return `symlink ${readlinkSync(link)}`;
}

function recordedReason({ version, isReplaced }: Leftover): string {
  if (version === UNKNOWN_VERSION) return 'there is no record that this module wrote it';
  return isReplaced ? '' : 'it may belong to another item, output or command';
}

/** Returns the reason why the file stays, or ''. */
async function reasonToKeep(root: string, leftover: Leftover): Promise<string> {
  const { path, version } = leftover;
  const reason = recordedReason(leftover);
  if (reason !== '') return reason;
  if (parentsOf(path).some((parent) => statsAt(root, parent)?.isSymbolicLink()))
    return 'its path leads through a symlink';
  return (await versionOf(join(root, path))) === version ? '' : 'it has been changed';
}

/** Returns undefined for a special file, and for one that changes while it is read. */
export async function versionOf(file: string): Promise<string | undefined> {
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
