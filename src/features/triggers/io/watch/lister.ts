/**
 * Lists and reads the files of a watched directory. It runs in the scanner process, and has at most
 * one file system call in progress, so a hanging mount occupies only one thread there.
 */
import { constants, type BigIntStats } from 'node:fs';
import { lstat, open, readdir, stat, statfs } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { errorMessage } from '../../../../errors.ts';
import { Hasher } from '../../../../core/lib/hash.ts';
import { isServerFile, isSystemFile } from '../../../../core/lib/paths/system-files.ts';
import type { PathMatcher } from '../../../../core/patterns/pattern.ts';
import type { FilesTrigger } from '../../../../records/automation/files.ts';
import { READ_BYTES, WATCHED_ENTRIES_MAX } from './limits.ts';
import { watchMatcher } from '../../../../pipeline/files/watch-patterns.ts';

export interface ListedFile {
  /** The path relative to the watched directory, with `/` as the separator. */
  readonly path: string;
  readonly size: number;
  readonly modifiedSeconds: number;
  readonly changedSeconds: number;
  /** Changes whenever the file is written or replaced. It is comparable only on this node. */
  readonly stamp: string;
  /**
   * Eight hex digits that identify where the file was found: the node, the patterns and the mounted
   * file system. Only a listing of the same place can show that the file was deleted.
   */
  readonly place: string;
}

export interface Listing {
  readonly files: ListedFile[];
  /** The stamp of each path that was skipped only because it is hidden; '' for a directory. */
  readonly hidden: Map<string, string>;
  /** The first thing that could not be listed; '' if there is none. */
  problem: string;
}

interface Directory {
  readonly path: string;
  readonly depth: number;
  readonly parent?: { readonly device: bigint; readonly place: string };
}

/** The names that browsers, editors and copy programs use for unfinished files. */
const TEMPORARY = /^~\$|\.(?:part|partial|filepart|crdownload|tmp)$/i;

const reasons: Readonly<Record<string, string>> = {
  ENOENT: 'it does not exist',
  ENOTDIR: 'it is not a directory',
  EACCES: 'permission denied',
  EPERM: 'permission denied',
};

export class DirectoryLister {
  readonly #root: string;
  readonly #patterns: readonly string[];
  /** It is compiled on first use, so that a faulty pattern is reported as a failed scan. */
  #matcher: PathMatcher | undefined;
  readonly #depthMax: number;
  readonly #scope: string;
  /** Whether each path of the last listing matches. Matching costs more than listing. */
  #matches = new Map<string, boolean>();

  constructor({ path, glob }: FilesTrigger, node: string) {
    this.#root = path;
    const included = glob.filter((pattern) => !pattern.startsWith('!'));
    this.#patterns = glob;
    this.#depthMax = Math.max(
      ...included.map((one) => (one.includes('**') ? Infinity : one.split('/').length)),
    );
    this.#scope = JSON.stringify([node, path, glob]);
  }

  /** Lists the non-empty regular files that match. Symlinks below the root are not followed. */
  async list(): Promise<Listing> {
    const listing: Listing = { files: [], hidden: new Map(), problem: '' };
    const known = this.#matches;
    this.#matches = new Map();
    const directories: Directory[] = [{ path: '', depth: 1 }];
    let entriesLeft = WATCHED_ENTRIES_MAX;
    for (const directory of directories) {
      const opened = await this.#open(directory).catch((error: unknown) =>
        this.#failed(listing, directory.path, error),
      );
      if (opened === undefined) continue;
      entriesLeft -= opened.entries.length;
      if (entriesLeft < 0) {
        const problem = `${this.#root} has more than ${WATCHED_ENTRIES_MAX} entries; move processed files elsewhere`;
        return { ...listing, problem };
      }
      for (const entry of opened.entries) {
        if (TEMPORARY.test(entry.name) || isSystemFile(entry.name) || entry.name === '.git')
          continue;
        if (isServerFile(entry.name) && !this.#isNamed(entry.name)) continue;
        const path = directory.path === '' ? entry.name : `${directory.path}/${entry.name}`;
        if (
          entry.isDirectory() &&
          directory.depth < this.#depthMax &&
          entry.name !== 'lost+found'
        ) {
          if (!isHidden(path))
            directories.push({ path, depth: directory.depth + 1, parent: opened.mount });
          else if (this.#isMatch(path, true)) listing.hidden.set(`${path}/`, '');
        }
        if (!entry.isFile()) continue;
        const isMatch = known.get(path) ?? this.#isMatch(path);
        this.#matches.set(path, isMatch);
        if (isMatch) await this.#add(listing, path, opened.mount.place);
      }
    }
    return listing;
  }

  /** Reads a directory, and identifies the file system that it is on. */
  async #open({ path, parent }: Directory) {
    const where = join(this.#root, path);
    const before = await stat(where, { bigint: true });
    let mount = parent;
    if (mount?.device !== before.dev) {
      // Device numbers change when a share is mounted again, so they are not part of the place.
      const { type } = await statfs(where);
      const identity = [this.#scope, path, type, before.ino, before.birthtimeNs].join('\0');
      mount = { device: before.dev, place: new Hasher().text(identity).hex().slice(0, 8) };
    }
    const entries = await readdir(where, { withFileTypes: true });
    if ((await stat(where, { bigint: true })).dev !== before.dev)
      throw new Error('it was mounted or unmounted during the scan');
    return { entries, mount };
  }

  #isNamed(name: string): boolean {
    return this.#patterns.some((pattern) => pattern.includes(name));
  }

  #isMatch(path: string, isDirectory = false): boolean {
    this.#matcher ??= watchMatcher(this.#patterns);
    return this.#matcher(path, isDirectory);
  }

  async #add(listing: Listing, path: string, place: string): Promise<void> {
    const stats = await lstat(join(this.#root, path), { bigint: true }).catch((error: unknown) =>
      isHidden(path) ? undefined : this.#failed(listing, path, error),
    );
    if (stats === undefined || !stats.isFile() || stats.size === 0n) return;
    if (isHidden(path)) return void listing.hidden.set(path, stampOf(stats));
    const modifiedSeconds = Number(stats.mtimeNs / 1_000_000_000n);
    const changedSeconds = Number(stats.ctimeNs / 1_000_000_000n);
    const size = Number(stats.size);
    listing.files.push({
      path,
      size,
      modifiedSeconds,
      changedSeconds,
      stamp: stampOf(stats),
      place,
    });
  }

  #failed(listing: Listing, path: string, error: unknown): undefined {
    const isMissing = path !== '' && codeOf(error) === 'ENOENT';
    // An entry may be deleted during the scan. One whose name was decoded wrongly is missing too.
    if (isMissing && !path.includes('\uFFFD')) return;
    const reason = isMissing ? 'its name is not valid UTF-8' : reasonOf(error);
    listing.problem ||= `cannot read ${join(this.#root, path)}: ${reason}`;
  }
}

/**
 * Reads the next part of a file, and then checks that the file is still the one that was listed.
 * Opening it for each part makes a network file system fetch its current attributes.
 * @returns undefined if the file has changed or disappeared.
 */
export async function readPart(
  root: string,
  { path, size, stamp }: ListedFile,
  offset: number,
): Promise<Uint8Array | undefined> {
  const where = join(root, path);
  try {
    // The file may have been replaced by a symlink or a named pipe.
    const handle = await open(
      where,
      constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK,
    );
    try {
      const buffer = new Uint8Array(Math.min(READ_BYTES, size - offset));
      const { bytesRead } = await handle.read(buffer, 0, buffer.length, offset);
      const isSame = bytesRead > 0 && stampOf(await handle.stat({ bigint: true })) === stamp;
      return isSame ? buffer.subarray(0, bytesRead) : undefined;
    } finally {
      await handle.close();
    }
  } catch (error) {
    if (['ENOENT', 'ENOTDIR', 'ELOOP', 'EISDIR', 'ESPIPE'].includes(codeOf(error)))
      return undefined;
    throw new Error(reasonOf(error), { cause: error });
  }
}

function isHidden(path: string): boolean {
  return posix.basename(path).startsWith('.');
}

/** The inode number is left out, because some network file systems do not keep it stable. */
function stampOf({ size, mtimeNs, ctimeNs }: BigIntStats): string {
  return `${size} ${mtimeNs} ${ctimeNs}`;
}

function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? '';
}

function reasonOf(error: unknown): string {
  return reasons[codeOf(error)] ?? errorMessage(error);
}
