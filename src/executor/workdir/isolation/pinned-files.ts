/**
 * Reads a tree that processes of the module user may be changing. An entry is first *pinned*: it is
 * resolved to a descriptor without being opened, and is used only if it lies inside the tree and
 * belongs to the module user. It is then reached through that descriptor, so swapping a link
 * afterwards has no effect. Without a module user, paths are used as they are.
 */
import fs from 'node:fs';
import { chmod, chown, readdir, stat } from 'node:fs/promises';
import { relative } from 'node:path';
import { SkeinError } from '../../../errors.ts';
import { copyWithHoles } from '../../../io/disk/sparse-files.ts';
import { isWithin } from '../../../pipeline/files/links.ts';
import { followFixedLinks } from '../fixed-links.ts';
import { FOREIGN_TEXT, isForeign, isIsolated } from './module-user.ts';

/** Linux's flag for a descriptor that only names a file. Node.js has no constant for it. */
const O_PATH = 0o10000000;
const SHOWN_LENGTH_MAX = 200;

/** The module has led the node to an entry that is not the module's own. */
export class RefusedEntry extends SkeinError {
  constructor(root: string, path: string, why: string) {
    const where = relative(root, path).slice(0, SHOWN_LENGTH_MAX) || '.';
    super('MODULE_OUTPUT', `${JSON.stringify(where)} ${why}`);
  }
}

/** Returns the descriptor. The owner matters too, because a mount can give any file a path inside. */
function pin(root: string, path: string, flags: number): number {
  const fd = fs.openSync(followFixedLinks(path), O_PATH | flags);
  try {
    if (!isWithin(root, fs.readlinkSync(pathOf(fd))))
      throw new RefusedEntry(root, path, 'points outside the working directory');
    if (isForeign(fs.fstatSync(fd))) throw new RefusedEntry(root, path, FOREIGN_TEXT);
    return fd;
  } catch (error) {
    fs.closeSync(fd);
    throw error;
  }
}

function pathOf(fd: number): string {
  return `/proc/self/fd/${fd}`;
}

/**
 * Calls `use` with a path that leads to the entry and to nothing else.
 * @param root The tree's path as the node created it, without symlinks.
 * @throws RefusedEntry, and file-system errors.
 */
export function withPinned<T>(root: string, path: string, use: (pinned: string) => T): T {
  if (!isIsolated()) return use(followFixedLinks(path));
  const fd = pin(root, path, 0);
  try {
    return use(pathOf(fd));
  } finally {
    fs.closeSync(fd);
  }
}

/** Like `withPinned`, for asynchronous work on a regular file. */
export async function withPinnedFile<T>(
  root: string,
  path: string,
  use: (pinned: string) => Promise<T>,
): Promise<T> {
  if (!isIsolated()) return await use(followFixedLinks(path));
  const fd = pin(root, path, 0);
  try {
    if (!fs.fstatSync(fd).isFile()) throw new RefusedEntry(root, path, 'is not a regular file');
    return await use(pathOf(fd));
  } finally {
    fs.closeSync(fd);
  }
}

/** Lists a directory. Throws like `withPinned`. */
export async function listPinned(root: string, directory: string): Promise<fs.Dirent[]> {
  if (!isIsolated()) return await readdir(followFixedLinks(directory), { withFileTypes: true });
  const fd = pin(root, directory, fs.constants.O_DIRECTORY);
  try {
    return await readdir(pathOf(fd), { withFileTypes: true });
  } finally {
    fs.closeSync(fd);
  }
}

/**
 * Makes the node's own copy of a module's file, and returns whether the file stayed unchanged
 * meanwhile. Throws like `withPinned`.
 * @param target A new path in a directory that only the node can enter.
 */
export function copyPinned(root: string, file: string, target: string): Promise<boolean> {
  return withPinnedFile(root, file, async (pinned) => {
    const before = await stat(pinned);
    await copyWithHoles(pinned, target, before);
    if (isIsolated()) {
      // A privileged copy keeps the owner and the mode of the original.
      await chown(target, process.getuid!(), process.getgid!());
      await chmod(target, 0o600);
    }
    const after = await stat(pinned);
    return after.size === before.size && after.mtimeMs === before.mtimeMs;
  });
}
