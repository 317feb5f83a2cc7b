/**
 * Creates files for the module user, and moves whole trees between that user and the node. Without
 * a module user, nothing changes its owner.
 *
 * Any process of the module user can replace an entry of that user's directories with a symlink at
 * any moment. The node therefore changes entries only in directories that it owns, and that are
 * either closed to the module user or *shared*. A shared directory has the sticky bit, so a module
 * can add entries to it but cannot replace the node's.
 */
import fs from 'node:fs';
import { dirname, join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { SkeinError } from '../../../errors.ts';
import { removeTree } from '../../../io/disk/remove-tree.ts';
import { STAMPS_PER_TURN } from '../file-stamps.ts';
import { FOREIGN_TEXT, isForeign, isIsolated, isolation } from './module-user.ts';

/**
 * The modes of the node's files and directories, whose group is then that of the module user.
 * bubblewrap must read each directory above one that it mounts.
 */
const ACCESS_MODES = { read: 0o640, enter: 0o750, share: 0o1770 } as const;
const WRITE_BY_OTHERS = 0o022;
const SLASH = Buffer.from('/');

/**
 * Returns the mode for a directory in which the node places files. Once a cache has been unpacked,
 * other modules can reach it, and must not write to it. The mode also limits an inherited ACL.
 */
export function placedMode(mode = 0o777): number {
  return isIsolated() ? mode & ~WRITE_BY_OTHERS : mode;
}

/** Grants the module user access to an entry of the node, which that user must be unable to replace. */
export function grantAccess(path: string, access: keyof typeof ACCESS_MODES): void {
  const user = isolation()?.user;
  if (user === undefined) return;
  fs.chownSync(path, -1, user.gid);
  fs.chmodSync(path, ACCESS_MODES[access]);
}

/** Creates a shared directory in one of the node's, unless it exists. Throws file-system errors. */
export function makeSharedDirectory(path: string): void {
  if (!isIsolated()) return void fs.mkdirSync(path, { recursive: true, mode: 0o700 });
  if (!makeNewDirectory(path)) {
    const stats = fs.lstatSync(path);
    if (!stats.isDirectory() || stats.uid !== process.getuid?.())
      throw new SkeinError('MODULE_SPAWN', `a module has created ${path}, which Skein reserves`);
  }
  grantAccess(path, 'share');
}

/**
 * Creates a directory for the module in one of the node's, unless it exists. Throws file-system
 * errors.
 */
export function makeModuleDirectory(path: string, mode?: number): void {
  const user = isolation()?.user;
  if (user === undefined) fs.mkdirSync(path, { recursive: true, mode });
  else if (makeNewDirectory(path)) fs.lchownSync(path, user.uid, user.gid);
}

/** Returns false if the name is taken. */
function makeNewDirectory(path: string): boolean {
  try {
    fs.mkdirSync(path, { mode: 0o700 });
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    return false;
  }
}

/** Creates or replaces a file for the module in a directory of the node. Throws file-system errors. */
export function writeModuleFile(
  path: string,
  text: string,
  options: { readonly mode?: number; readonly flag?: 'wx' } = { mode: 0o600 },
): void {
  const user = isolation()?.user;
  if (user === undefined) return fs.writeFileSync(path, text, options);
  unlessMissing(() => fs.unlinkSync(path));
  const fd = fs.openSync(path, 'wx', options.mode);
  try {
    fs.writeFileSync(fd, text);
    fs.fchownSync(fd, user.uid, user.gid);
  } finally {
    fs.closeSync(fd);
  }
}

/**
 * Gives the module user the files of a tree that the node has, but not its directories. That changes
 * the files' stamps, so call it before reading those. Throws file-system errors.
 */
export async function handOverFiles(root: string): Promise<void> {
  if (isIsolated()) await walk(root, { file: give });
}

/**
 * Gives the module user a tree that the node has. Each directory follows its entries, so that no
 * path can change while it is used. Throws file-system errors.
 */
export async function handOver(root: string): Promise<void> {
  if (isIsolated()) await walk(root, { file: give, leave: give });
}

/** Gives the module user the entries of an execution's directory, and shares that directory. */
export async function handOverExecution(path: string): Promise<void> {
  if (!isIsolated()) return;
  for (const name of fs.readdirSync(path)) await handOver(join(path, name));
  grantAccess(path, 'share');
}

function give(path: Buffer): void {
  const { user } = isolation()!;
  const stats = fs.lstatSync(path);
  // A file with another name is a blob, which stays the node's and is read-only.
  if (isForeign(stats) && (stats.isDirectory() || stats.nlink === 1))
    fs.lchownSync(path, user.uid, user.gid);
}

/**
 * Takes back the directories of a tree, after which no module can add, remove or rename an entry.
 * Files stay the module user's, because they may have other names outside the tree.
 * @param root The module user must be unable to replace it.
 * @throws SkeinError MODULE_INPUT if a file belongs to another user, and file-system errors.
 */
export async function takeBack(root: string): Promise<void> {
  if (!isIsolated()) return;
  const file = (path: Buffer): void => {
    if (isForeign(fs.lstatSync(path)))
      throw new SkeinError('MODULE_INPUT', `${path.toString()} ${FOREIGN_TEXT}`);
  };
  await walk(root, { enter: close, file });
}

function close(directory: Buffer): void {
  fs.lchownSync(directory, process.getuid!(), process.getgid!());
  // The mode is read afterwards, when the module user can no longer change it. Its group bits also
  // limit every entry of an access control list.
  const { mode } = fs.lstatSync(directory);
  if ((mode & WRITE_BY_OTHERS) !== 0) fs.chmodSync(directory, mode & 0o7777 & ~WRITE_BY_OTHERS);
}

/**
 * Deletes a tree that modules may still be changing. Throws file-system errors.
 * @param root The module user must be unable to replace it.
 */
export async function removeModuleTree(root: string): Promise<void> {
  if (isIsolated()) await walk(root, { enter: close });
  await removeTree(root);
}

/**
 * Checks that the node would follow no symlink if it wrote into these directories, which need not
 * exist. A cache or the source may have put one there.
 * @throws SkeinError MODULE_INPUT, and file-system errors.
 */
export function refuseSymlinks(directories: Iterable<string>): void {
  if (!isIsolated()) return;
  const checked = new Set<string>();
  for (const directory of directories)
    for (let path = directory; !checked.has(path); path = dirname(path)) {
      checked.add(path);
      if (fs.lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true)
        throw new SkeinError(
          'MODULE_INPUT',
          `${path} is a symlink, and a node with --module-user places no files through one: make it a directory`,
        );
    }
}

interface Visitor {
  /** Called for a directory before it is read. */
  readonly enter?: (path: Buffer) => void;
  /** Called for each entry that is not a directory. */
  readonly file?: (path: Buffer) => void;
  readonly leave?: (path: Buffer) => void;
}

/** Visits a tree without following symlinks. Paths are bytes, because names need not be UTF-8. */
async function walk(root: string, { enter, file, leave }: Visitor): Promise<void> {
  let visited = 0;
  const visit = async (path: Buffer, kind: Pick<fs.Stats, 'isDirectory'>): Promise<void> => {
    if (++visited % STAMPS_PER_TURN === 0) await setImmediate();
    if (!kind.isDirectory()) return file?.(path);
    // Another deletion may be in progress.
    const entries = unlessMissing(() => {
      enter?.(path);
      return fs.readdirSync(path, { withFileTypes: true, encoding: 'buffer' });
    });
    for (const entry of entries ?? []) await visit(Buffer.concat([path, SLASH, entry.name]), entry);
    leave?.(path);
  };
  const stats = fs.lstatSync(root, { throwIfNoEntry: false });
  if (stats !== undefined) await visit(Buffer.from(root), stats);
}

function unlessMissing<T>(operation: () => T): T | undefined {
  try {
    return operation();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    return undefined;
  }
}
