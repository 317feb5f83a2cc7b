/**
 * Locks a data directory for one process. The lock is a bound Unix socket in the directory, because
 * the kernel releases it however the process ends. The local CLI connects to the same socket.
 *
 * Such locks usually fail when replacing a stale lock: two processes both find it stale, and the
 * slower one deletes the faster one's new lock. Here a name is never reused, so deleting a stale
 * lock cannot affect a live one:
 *  1. Bind `lock-<random>` and listen, before looking at other locks.
 *  2. Connect to every other `lock-*`. If that is refused, the lock is stale: delete it, unless it
 *     belongs to another host (lock-host.ts). If it is accepted, withdraw.
 *  3. If no other lock is live and our own file still exists (it may have looked stale between bind
 *     and listen), we hold the lock. Any later process sees it in step 2.
 *  4. Point the well-known symbolic link at our lock, so that other processes give up at once.
 * Two processes that see each other both withdraw and retry after random delays.
 */
import { randomInt } from 'node:crypto';
import { existsSync, mkdirSync, readlinkSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import type { Server } from 'node:net';
import { basename, dirname, join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { errorMessage, SkeinError } from '../../errors.ts';
import { dataRoot, SOCKET_NAME, socketPathOf } from '../paths.ts';
import { LockDirectory, type BoundLock } from './lock-directory.ts';
import type { LockHost } from './lock-host.ts';
import { makePrivateDirectory, dataDirPermissionWarnings } from './ownership.ts';
import {
  defaultDirs,
  HOST_FILE,
  hostAt,
  mayBeOwnDir,
  noFreeDirError,
  otherHostOf,
  recordHost,
  usableDirs,
  type DefaultDir,
} from './host-dirs.ts';
import {
  createTemporaryDir,
  handedOverLast,
  isListed,
  setHandedOver,
  temporaryDirs,
  temporaryRoot,
} from './temporary-dirs.ts';

/**
 * Processes that start simultaneously can block each other from taking the lock. They keep retrying
 * for this long.
 */
export const LOCK_WAIT_MS = 5_000;
/** The longest random delay between two attempts. */
const RETRY_DELAY_MS = 40;

export type Environment = Readonly<Record<string, string | undefined>>;

export interface DataDirOptions {
  /**
   * The value of `--data-dir`.
   * @default the first free numbered directory under `$XDG_DATA_HOME/skein`
   */
  readonly dataDir?: string | undefined;
  /** Whether to fail if this host's first default directory is in use, instead of taking the next. */
  readonly isFirstNode?: boolean | undefined;
  /** Whether the node has `--exit-when-idle`. In a shared home, it then takes no new number. */
  readonly isTemporary?: boolean;
  /** @default process.env */
  readonly env?: Environment;
  /**
   * The identity of this host, for data directories that several hosts share.
   * @default detected from the file system type
   */
  readonly host?: LockHost;
}

export interface DataDir {
  /** The absolute path. The directory exists, and has mode 0700 if Skein created it. */
  readonly path: string;
  /**
   * The number of a default data directory, such as 0 for `$XDG_DATA_HOME/skein/0`. It is undefined
   * for an explicit `--data-dir`, and for the directories of temporary-dirs.ts.
   */
  readonly slot: number | undefined;
  /**
   * Set if this process created the directory for a temporary node, and so may delete it. An older
   * one may hold files of another cluster, about which the present leader knows nothing.
   */
  readonly isDisposable?: true;
  /** Set if an earlier temporary node created the directory and left it behind. */
  readonly isLeftover?: true;
  /** The socket on which the CLI reaches this node. */
  readonly socketPath: string;
  /** Warnings about other users or hosts that have access to the directory. */
  readonly warnings: readonly string[];
  /**
   * The listening lock socket (mode 0600). It closes incoming connections immediately, until the
   * caller adds its own `connection` listener.
   */
  readonly server: Server;
  /** Releases the lock. Idempotent. */
  release(): void;
}

/** @throws SkeinError DATA_DIR_LOCKED, or OPTION_INVALID if the directory is unusable. */
export async function acquireDataDir(options: DataDirOptions = {}): Promise<DataDir> {
  const env = options.env ?? process.env;
  if (options.dataDir !== undefined)
    return acquireNamed(resolve(options.dataDir), env, options.host);
  const host = options.host ?? hostAt(dataRoot(env));
  // The service of a host always uses its first numbered directory.
  if (options.isTemporary === true && options.isFirstNode !== true && host.hasLocalDisk !== true)
    return acquireTemporary(env, host);
  const dir = await acquireNumbered(usableDirs(env, options.host), env, options);
  if (dir === undefined) throw noFreeDirError(env);
  return dir;
}

async function acquireNamed(path: string, env: Environment, host = hostAt(path)): Promise<DataDir> {
  const isDefault = dirname(path) === resolve(dataRoot(env)) && /^\d+$/.test(basename(path));
  const other = otherHostOf(path, host);
  // An installed service may name directory 0 on every host.
  if (isDefault && other !== undefined && !mayBeOwnDir(path, host))
    throw new SkeinError(
      'DATA_DIR_LOCKED',
      `The data directory ${path} belongs to the host ${other}`,
      {
        path,
        hint: `To give this host its own, omit --data-dir, or run \`skein service install\` again. If this host replaces ${other}, delete ${join(path, HOST_FILE)}.`,
      },
    );
  const dir = await tryAcquire(path, undefined, env, host);
  if (typeof dir === 'string') throw lockedError(path, dir);
  if (isDefault || host.hasLocalDisk !== true || other !== undefined) recordHost(path, host);
  if (other === undefined) return dir;
  const warning = `${path} was last used on the host ${other}, so that node now runs here. If both hosts are to be nodes, give each its own data directory`;
  return { ...dir, warnings: [...dir.warnings, warning] };
}

async function acquireNumbered(
  candidates: readonly DefaultDir[],
  env: Environment,
  options: DataDirOptions,
): Promise<DataDir | undefined> {
  for (const { path, slot } of candidates) {
    const host = options.host ?? hostAt(path);
    const isNew = !existsSync(path);
    const dir = await tryAcquire(path, slot, env, host);
    // Another host may have taken the directory since it was listed.
    const isOwn = otherHostOf(path, host) === undefined;
    if (typeof dir === 'string') {
      if (options.isFirstNode === true && dir === '' && isOwn) throw lockedError(path, dir);
    } else if (isOwn) {
      recordHost(path, host);
      return {
        ...dir,
        warnings: [...dir.warnings, ...(isNew ? renameWarnings(path, env, host) : [])],
      };
    } else dir.release();
  }
  return undefined;
}

/** Prefers a directory that an earlier node left on this host, because it may hold last copies. */
async function acquireTemporary(env: Environment, host: LockHost): Promise<DataDir> {
  const numbered = usableDirs(env, host).filter(({ path }) => existsSync(path));
  return (
    (await acquireLeftover(env, host)) ??
    (await acquireNumbered(numbered, env, { host })) ??
    (await acquireDisposable(env, host))
  );
}

async function acquireLeftover(env: Environment, host: LockHost): Promise<DataDir | undefined> {
  const isOwn = (path: string): boolean => otherHostOf(path, host) === undefined && isListed(path);
  for (const path of handedOverLast(temporaryDirs(env))) {
    if (!isOwn(path)) continue;
    // The directory's node may begin to delete it at any time until this process has the lock.
    const dir = await tryAcquire(path, undefined, env, host).catch((error: unknown) => {
      if (isListed(path)) throw error;
      return '';
    });
    if (typeof dir === 'string') continue;
    if (isOwn(path)) {
      recordHost(path, host);
      setHandedOver(path, false);
      return { ...dir, isLeftover: true };
    }
    dir.release();
  }
  return undefined;
}

async function acquireDisposable(env: Environment, host: LockHost): Promise<DataDir> {
  let path: string;
  try {
    path = createTemporaryDir(env, host);
  } catch (cause) {
    throw unusableError(temporaryRoot(env), cause);
  }
  const dir = await tryAcquire(path, undefined, env, host);
  if (typeof dir === 'string') throw lockedError(path, dir);
  recordHost(path, host);
  return { ...dir, isDisposable: true };
}

/** A renamed or replaced host cannot be told from an additional one, so it becomes a new node. */
function renameWarnings(taken: string, env: Environment, host: LockHost): string[] {
  const others = defaultDirs(env, host).filter(({ path }) => otherHostOf(path, host) !== undefined);
  const former =
    others.find(({ path }) => mayBeOwnDir(path, host)) ??
    others.find(({ path }) => !existsSync(join(path, SOCKET_NAME)));
  if (former?.owner === undefined) return [];
  return [
    `this host starts as a new node, because ${former.path} belongs to the host ${former.owner.name}. If that is this host before it was renamed, reinstalled or replaced, stop the node, and delete ${taken} and ${join(former.path, HOST_FILE)}`,
  ];
}

function unusableError(path: string, cause: unknown): SkeinError {
  const message = `The data directory ${path} cannot be used: ${errorMessage(cause)}`;
  return new SkeinError('OPTION_INVALID', message, { path }, { cause });
}

function lockedError(path: string, holder: string): SkeinError {
  return new SkeinError(
    'DATA_DIR_LOCKED',
    `Another process is using the data directory ${path}${holder === '' ? '' : `: ${holder}`}`,
    { path },
  );
}

/**
 * Tries to lock a directory. If it is locked already, returns a description of the holder, which
 * may be ''.
 */
async function tryAcquire(
  path: string,
  slot: number | undefined,
  env: Environment,
  host: LockHost,
): Promise<DataDir | string> {
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    const { socketPath, warnings } = socketPlace(path, env);
    const locks = new LockDirectory(
      path,
      socketPath,
      host.hasLocalDisk === true ? undefined : host,
    );
    try {
      const lock = await lockFolder(locks);
      if (lock !== undefined) return held(locks, lock, { path, slot, socketPath, warnings });
    } catch (error) {
      locks.close();
      throw error;
    }
    locks.close();
    return locks.elsewhere;
  } catch (cause) {
    throw unusableError(path, cause);
  }
}

/**
 * Chooses the socket path. If the data directory's path is too long, the socket goes into a
 * separate directory with a predictable name. Another user could create that directory first and
 * intercept requests. If the directory is not private, Linux falls back to the data directory, and
 * other systems fail.
 */
function socketPlace(path: string, env: Environment): Pick<DataDir, 'socketPath' | 'warnings'> {
  const socketPath = socketPathOf(path, env);
  if (process.platform === 'win32') return { socketPath, warnings: [] };
  const warnings = dataDirPermissionWarnings(path);
  const folder = dirname(socketPath);
  if (folder === path) return { socketPath, warnings };
  const problem = makePrivateDirectory(folder);
  if (problem === '') return { socketPath, warnings };
  if (process.platform !== 'linux')
    throw new Error(`${problem}: remove it, or choose a data directory with a shorter path`);
  return {
    socketPath: join(path, SOCKET_NAME),
    warnings: [
      ...warnings,
      `${problem}, so this node's socket exists only in its data directory. The CLI can reach it there, but other programs need a shorter --data-dir`,
    ],
  };
}

async function lockFolder(locks: LockDirectory): Promise<BoundLock | undefined> {
  const giveUpAt = performance.now() + LOCK_WAIT_MS;
  for (;;) {
    const lock = await locks.bind();
    if (lock === undefined) return undefined;
    const others = await locks.othersAlive(lock);
    if (others.length === 0 && locks.isThere(lock)) return lock;
    locks.unbind(lock);
    if (others.includes(holderOf(locks.holderLink)) || performance.now() > giveUpAt)
      return undefined;
    await delay(randomInt(RETRY_DELAY_MS));
  }
}

/** Returns the name of the lock that `link` points to, or ''. */
function holderOf(link: string): string {
  try {
    return basename(readlinkSync(link));
  } catch {
    // No process holds the lock yet, or the link is being replaced.
    return '';
  }
}

function held(
  locks: LockDirectory,
  lock: BoundLock,
  place: Pick<DataDir, 'path' | 'slot' | 'socketPath' | 'warnings'>,
): DataDir {
  const { server } = lock;
  const links =
    process.platform === 'win32' ? [] : [...new Set([locks.holderLink, place.socketPath])];
  for (const link of links) pointAt(link, locks.pathOf(lock));
  server.on('connection', (socket) => {
    if (server.listenerCount('connection') === 1) socket.destroy();
  });
  let released = false;
  const release = (): void => {
    if (released) return;
    released = true;
    // Delete the symbolic links before unlocking. Afterwards, another process may already have
    // replaced them with its own.
    for (const link of links) rmSync(link, { force: true });
    locks.unbind(lock);
    locks.close();
  };
  return { ...place, server, release };
}

/** Creates or replaces a symbolic link atomically. */
function pointAt(link: string, target: string): void {
  const temporary = `${link}.new`;
  rmSync(temporary, { force: true });
  symlinkSync(target, temporary);
  renameSync(temporary, link);
}
