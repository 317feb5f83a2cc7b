/**
 * Writes the files that the single executable carries into a directory. Worker threads, child
 * processes and esbuild need real files.
 */
import { randomBytes } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';

const STICKY = 0o1000;
const GROUP_WRITE = 0o020;
const OTHERS_WRITE = 0o002;

export interface PackedFile {
  /** The path within the directory, with forward slashes. */
  readonly path: string;
  readonly size: number;
  readonly isExecutable: boolean;
}

/**
 * Writes the files that are missing or have the wrong size. Each file appears atomically and is
 * the same for every writer, so concurrent calls need no lock.
 * @returns The directory's path without symbolic links, which is the one that was checked.
 * @throws Error if the directory cannot be written, or if other users could replace its files
 */
export function unpack(
  directory: string,
  files: readonly PackedFile[],
  contentOf: (path: string) => Uint8Array,
): string {
  const root = privateDirectory(resolve(directory));
  for (const { path, size, isExecutable } of files) {
    const target = join(root, path);
    const isPresent = (): boolean => statSync(target, { throwIfNoEntry: false })?.size === size;
    if (isPresent()) continue;
    const temporary = `${target}.${randomBytes(6).toString('hex')}.tmp`;
    mkdirSync(dirname(target), { recursive: true, mode: 0o700 });
    try {
      // Without the flush, a power failure could leave a file of the right size without its content.
      writeFileSync(temporary, contentOf(path), {
        mode: isExecutable ? 0o700 : 0o600,
        flush: true,
      });
      renameSync(temporary, target);
    } catch (error) {
      rmSync(temporary, { force: true });
      // Windows cannot replace a file that another process has just written and is using.
      if (!isPresent()) throw error;
    }
  }
  return root;
}

function privateDirectory(directory: string): string {
  // Check before creating anything, so that `sudo -E` leaves no files of root in a user's home.
  let existing = directory;
  while (!existsSync(existing) && existing !== dirname(existing)) existing = dirname(existing);
  checkWriters(realpathSync(existing));
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const root = realpathSync(directory);
  checkWriters(root);
  if (process.geteuid !== undefined && (statSync(root).mode & 0o077) !== 0)
    throw new Error(`${root} is accessible to other users; delete it`);
  return root;
}

/** Throws if another user could replace `path` or a directory above it. Windows is not checked. */
function checkWriters(path: string): void {
  if (process.geteuid === undefined) return;
  // In a user namespace, root's directories appear under another uid.
  const trusted = [process.geteuid(), 0, statSync('/').uid];
  for (let current = path; current !== dirname(current); current = dirname(current)) {
    const { uid, gid, mode } = statSync(current);
    if (!trusted.includes(uid)) throw new Error(`${current} belongs to another user (uid ${uid})`);
    // Many systems give each user a group of their own, and make directories writable by it.
    const writers = gid === process.getegid?.() ? OTHERS_WRITE : OTHERS_WRITE | GROUP_WRITE;
    if ((mode & writers) !== 0 && (mode & STICKY) === 0)
      throw new Error(`other users can write to ${current}`);
  }
}
