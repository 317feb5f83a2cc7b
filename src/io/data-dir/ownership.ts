/**
 * Checks whether other users could read or replace the contents of a directory. Not used on
 * Windows, which has no POSIX ownership.
 */
import { chmodSync, lstatSync, mkdirSync, realpathSync, statSync, type Stats } from 'node:fs';
import { dirname } from 'node:path';
import { shellQuoteFile } from '../../core/text/shell-quote.ts';

const STICKY = 0o1000;
const OTHERS_WRITE = 0o002;

/**
 * Creates a directory that only this user can write to, even under a shared parent such as /tmp.
 * @returns A description of the problem, or '' on success.
 */
export function makePrivateDirectory(path: string): string {
  const own = process.geteuid?.();
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
  } catch (error) {
    return `${path} cannot be created (${(error as Error).message})`;
  }
  const found = lstatSync(path);
  if (found.isSymbolicLink()) return `${path} is a symbolic link`;
  if (!found.isDirectory()) return `${path} is not a directory`;
  if (found.uid !== own) return `${path} belongs to another user (uid ${found.uid})`;
  if ((found.mode & 0o777) !== 0o700) chmodSync(path, 0o700);
  return '';
}

/** Returns warnings if other users can modify or replace the data directory. */
export function dataDirPermissionWarnings(dataDir: string): string[] {
  const own = process.geteuid?.();
  if (own === undefined) return [];
  const isOwn = ({ uid }: Stats): boolean => uid === own || uid === 0;
  const path = realpathSync(dataDir);
  const found = statSync(path);
  const rule = 'anyone with write access can act as this node and its user';
  if (!isOwn(found))
    return [`the data directory ${path} belongs to another user (uid ${found.uid}): ${rule}`];
  if ((found.mode & OTHERS_WRITE) !== 0)
    return [
      `the data directory ${path} is world-writable: ${rule}; fix it with: chmod 700 ${shellQuoteFile(path)}`,
    ];
  for (let above = dirname(path); above !== dirname(above); above = dirname(above)) {
    const folder = statSync(above);
    const isOpen = (folder.mode & OTHERS_WRITE) !== 0 && (folder.mode & STICKY) === 0;
    if (isOpen || !isOwn(folder))
      return [
        `other users can replace the data directory ${path}, because they can write to ${above}: ${rule}`,
      ];
  }
  return [];
}

/**
 * Checks that a socket belongs to this user, to root or to the owner of the data directory. Nothing
 * may be sent to any other socket.
 * @returns A description of the problem, or '' if the socket is trusted or does not exist.
 */
export function socketProblem(socketPath: string, dataDir: string): string {
  const own = process.geteuid?.();
  if (own === undefined) return '';
  try {
    const { uid } = statSync(socketPath);
    return uid === own || uid === 0 || uid === statSync(dataDir).uid
      ? ''
      : `its socket belongs to another user (uid ${uid}); refusing to connect`;
  } catch {
    return '';
  }
}
