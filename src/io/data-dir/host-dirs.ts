/**
 * Assigns data directories to hosts, for home directories that several hosts share. A directory
 * records the host that last used it. The record counts only if that host or this one reaches the
 * directory over the network, so a directory on a local disk survives any change of the host.
 */
import { existsSync, readlinkSync, renameSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { SkeinError, tryOr } from '../../errors.ts';
import { dataRoot, DEFAULT_DATA_DIRS_MAX, defaultDataDir, SOCKET_NAME } from '../paths.ts';
import {
  hostFileOf,
  isOnSharedFileSystem,
  isSameHost,
  readHost,
  thisHost,
  type LockHost,
} from './lock-host.ts';

type Environment = Readonly<Record<string, string | undefined>>;

export const HOST_FILE = 'node.host';

export interface DefaultDir {
  readonly path: string;
  readonly slot: number;
  readonly owner: LockHost | undefined;
}

/** Returns this host, and whether it has `path` on a local disk. */
export function hostAt(path: string): LockHost {
  return { ...thisHost(), hasLocalDisk: !isOnSharedFileSystem(path) };
}

/** Returns the host that last used a directory, or undefined if it is unknown or does not matter. */
function ownerOf(dir: string, self: LockHost): LockHost | undefined {
  const owner = readHost(join(dir, HOST_FILE)) ?? lockHolderOf(dir);
  if (owner?.hasLocalDisk === true && self.hasLocalDisk === true) return undefined;
  // A container has no machine ID, and may get a new name at each start, so only its lock counts.
  const mayBeRenamed = owner?.machine === '' && self.machine === '' && !isSameHost(owner, self);
  return mayBeRenamed ? lockHolderOf(dir) : owner;
}

/** Returns the host that holds the lock. A node on a full disk may have recorded nothing else. */
function lockHolderOf(dir: string): LockHost | undefined {
  return tryOr(
    () => readHost(hostFileOf(join(dir, basename(readlinkSync(join(dir, SOCKET_NAME)))))),
    undefined,
  );
}

/** Returns the name of the other host that a directory belongs to, if there is one. */
export function otherHostOf(dir: string, self = hostAt(dir)): string | undefined {
  const owner = ownerOf(dir, self);
  return owner === undefined || isSameHost(owner, self) ? undefined : owner.name;
}

/** Whether a directory's host may be this one before it was renamed or reinstalled. */
export function mayBeOwnDir(dir: string, self: LockHost): boolean {
  const owner = ownerOf(dir, self);
  return owner?.name === self.name || owner?.machine === self.machine;
}

/** Records that a directory belongs to a host. */
export function recordHost(dir: string, host: LockHost): void {
  const file = join(dir, HOST_FILE);
  try {
    writeFileSync(`${file}.new`, JSON.stringify(host), {
      mode: 0o644,
      flush: host.hasLocalDisk !== true,
    });
    renameSync(`${file}.new`, file);
  } catch {
    // A node must start on a full disk. Its lock still keeps other hosts away while it runs.
  }
}

/** Returns all default directories, including those that do not exist yet. */
export function defaultDirs(env: Environment, self = hostAt(dataRoot(env))): DefaultDir[] {
  return Array.from({ length: DEFAULT_DATA_DIRS_MAX }, (_, slot) => {
    const path = defaultDataDir(env, slot);
    return { path, slot, owner: ownerOf(path, self) };
  });
}

/** Returns the default directories that a host may use: its own, and then those without an owner. */
export function usableDirs(env: Environment, self = hostAt(dataRoot(env))): DefaultDir[] {
  const all = defaultDirs(env, self);
  if (all.every(({ owner }) => owner === undefined)) return all;
  const usable = all.filter(({ owner }) => owner === undefined || isSameHost(owner, self));
  const rankOf = ({ path, owner }: DefaultDir): number =>
    owner !== undefined ? 0 : existsSync(join(path, HOST_FILE)) ? 1 : 2;
  return usable.sort((a, b) => rankOf(a) - rankOf(b));
}

/**
 * Returns the directory of this host's first node.
 * @throws SkeinError DATA_DIR_LOCKED
 */
export function firstDataDir(env: Environment): string {
  const [first] = usableDirs(env);
  if (first === undefined) throw noFreeDirError(env);
  return first.path;
}

export function noFreeDirError(env: Environment): SkeinError {
  return new SkeinError(
    'DATA_DIR_LOCKED',
    `All ${DEFAULT_DATA_DIRS_MAX} data directories under ${dataRoot(env)} are in use; choose another one with --data-dir`,
    { path: dataRoot(env) },
  );
}

/** Whether other hosts may use the default directories. A file server can tell only by their records. */
export function isDataRootShared(env: Environment): boolean {
  return (
    isOnSharedFileSystem(dataRoot(env)) || defaultDirs(env).some(({ owner }) => owner !== undefined)
  );
}
