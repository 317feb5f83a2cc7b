/** Creates directories for code that this user will run, and that no other user may replace. */
import { existsSync, mkdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { userInfo } from 'node:os';
import { dirname } from 'node:path';

const STICKY = 0o1000;
const GROUP_WRITE = 0o020;
const OTHERS_WRITE = 0o002;

/**
 * Creates the directory if it is missing, and returns its path without symbolic links.
 * @param isReadable Whether other users may read the directory.
 * @throws Error if it cannot be created, or if other users could replace its files
 */
export function privateDirectory(directory: string, isReadable = false): string {
  // Check before creating anything, so that `sudo -E` leaves no files of root in a user's home.
  let existing = directory;
  while (!existsSync(existing) && existing !== dirname(existing)) existing = dirname(existing);
  checkWriters(realpathSync(existing));
  mkdirSync(directory, { recursive: true, mode: isReadable ? 0o755 : 0o700 });
  const root = realpathSync(directory);
  checkWriters(root);
  const forbidden = isReadable ? GROUP_WRITE | OTHERS_WRITE : 0o077;
  if (process.geteuid !== undefined && (statSync(root).mode & forbidden) !== 0)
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
    if ((mode & STICKY) !== 0) continue;
    if ((mode & OTHERS_WRITE) !== 0) throw new Error(`other users can write to ${current}`);
    if ((mode & GROUP_WRITE) !== 0 && !isOwnGroup(gid))
      throw new Error(`a group can write to ${current}; remove that permission with chmod g-w`);
  }
}

/** Many systems give each user a group of their own, and make directories writable by it. */
function isOwnGroup(gid: number): boolean {
  try {
    const user = userInfo();
    return gid === user.gid && isPrivateGroup(user, readFileSync('/etc/group', 'utf8'));
  } catch {
    return false;
  }
}

/**
 * Returns whether the user's primary group has the user's name and no other member. A primary group
 * such as `staff` on macOS or `users` on Linux is shared, although it lists no members.
 * @param groups The content of `/etc/group`.
 */
export function isPrivateGroup(
  { username, gid }: { readonly username: string; readonly gid: number },
  groups: string,
): boolean {
  const entries = groups
    .split('\n')
    .map((line) => line.split(':'))
    .filter(([, , id]) => id === String(gid));
  return (
    entries.length > 0 &&
    entries.every(
      ([name, , , members = '']) => name === username && [username, ''].includes(members),
    )
  );
}
