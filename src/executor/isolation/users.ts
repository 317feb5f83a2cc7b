/** Looks up users in the system's database, which may be a directory service. */
import { usageError } from '../../errors.ts';
import type { ModuleUser } from '../shared/confinement.ts';
import { failureText, runProgram } from '../../process/run-program.ts';

const LOOKUP_MS = 30_000;
/** The exit code of `getent` for a key that is not in the database. */
const NOT_FOUND = 2;
/** Node.js accepts only IDs that fit into a signed 32-bit integer. */
const UID_MAX = 2 ** 31 - 1;

/**
 * Returns the user with this name or ID, or undefined if there is none. An ID needs no entry in
 * the database, and then has the group with the same ID.
 * @throws SkeinError OPTION_INVALID if the database cannot be read
 */
export async function findUser(user: string): Promise<ModuleUser | undefined> {
  const entry = await runProgram({ argv: ['getent', 'passwd', user], timeoutMs: LOOKUP_MS });
  if (entry.end === 'exited' && entry.code === NOT_FOUND) {
    const id = Number(user);
    if (!/^\d+$/.test(user) || id > UID_MAX) return undefined;
    return { name: user, uid: id, gid: id, groups: [id], home: '/nonexistent' };
  }
  const [, name, uid, gid, home = ''] =
    /^([^:]+):[^:]*:(\d+):(\d+):[^:]*:([^:]*):/.exec(entry.stdout) ?? [];
  if (name === undefined)
    throw usageError(`Cannot look up the user ${user} with getent: ${failureText(entry)}`);
  const listed = await runProgram({ argv: ['id', '-G', '--', name], timeoutMs: LOOKUP_MS });
  if (!listed.ok) throw usageError(`Cannot list the groups of ${user}: ${failureText(listed)}`);
  const groups = [...new Set([gid, ...(listed.stdout.match(/\d+/g) ?? [])].map(Number))];
  return { name, uid: Number(uid), gid: Number(gid), groups, home };
}

/**
 * Returns the names of those groups that have one.
 * @throws SkeinError OPTION_INVALID if the database cannot be read
 */
export async function groupNames(gids: readonly number[]): Promise<string[]> {
  const argv = ['getent', 'group', ...gids.map(String)] as const;
  const entries = await runProgram({ argv, timeoutMs: LOOKUP_MS });
  if (!entries.ok && !(entries.end === 'exited' && entries.code === NOT_FOUND))
    throw usageError(`Cannot look up groups with getent: ${failureText(entries)}`);
  return entries.stdout.match(/^[^:\n]+/gm) ?? [];
}
