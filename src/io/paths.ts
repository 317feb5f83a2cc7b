/** The default locations of data directories, caches and sockets. */
import { createHash } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { homedir, tmpdir, userInfo } from 'node:os';
import { join, resolve } from 'node:path';

export { cacheRoot } from '../process/cache-root.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** Nodes without `--data-dir` use the directories `0`, `1`, … in turn, up to this number. */
export const DEFAULT_DATA_DIRS_MAX = 64;
/** Linux allows 107 bytes in a Unix socket path, and macOS 103. */
const SOCKET_PATH_BYTES_MAX = 100;
const MAC_SOCKET_PATH_BYTES_MAX = 103;
/** The name of the socket in the data directory. */
export const SOCKET_NAME = 'node.sock';

/**
 * Returns `$XDG_DATA_HOME/skein`, by default under `~/.local/share` (`%LOCALAPPDATA%` on Windows).
 */
export function dataRoot(env: Environment = process.env): string {
  const set = env['XDG_DATA_HOME'];
  if (set !== undefined && set !== '') return join(set, 'skein');
  const local = env['LOCALAPPDATA'];
  if (process.platform === 'win32' && local !== undefined) return join(local, 'skein');
  return join(env['HOME'] ?? homedir(), '.local', 'share', 'skein');
}

export function defaultDataDir(env: Environment, slot: number): string {
  return join(dataRoot(env), String(slot));
}

/** Returns the names of the default data directories under `root`, in numeric order. */
export function defaultDataDirNames(root: string): string[] {
  try {
    return readdirSync(root)
      .filter((name) => /^\d+$/.test(name))
      .toSorted((a, b) => Number(a) - Number(b))
      .slice(0, DEFAULT_DATA_DIRS_MAX);
  } catch {
    // The directory does not exist if no node has run here yet.
    return [];
  }
}

/**
 * Returns the path of the socket that locks a data directory and serves the local CLI. The socket
 * is normally inside the data directory. If that path is too long for a socket address, the socket
 * is in a private directory and is named after a hash of the data directory's path.
 */
export function socketPathOf(dataDir: string, env: Environment = process.env): string {
  const folder = resolve(dataDir);
  const inside = join(folder, SOCKET_NAME);
  const name = createHash('sha256').update(folder).digest('hex').slice(0, 24);
  if (process.platform === 'win32') return `\\\\.\\pipe\\skein-${name}`;
  if (Buffer.byteLength(inside) <= SOCKET_PATH_BYTES_MAX) return inside;
  const outside = join(privateFolder(env), `${name}.sock`);
  // Linux does not depend on this path, because it can reach the data directory through /proc.
  if (process.platform === 'linux' || Buffer.byteLength(outside) <= MAC_SOCKET_PATH_BYTES_MAX)
    return outside;
  return `/tmp/skein-${userInfo().uid}/${name}.sock`;
}

/**
 * Returns the directory for sockets whose data directory has too long a path. The directory's name
 * is predictable, so callers must check that no other user can write to it.
 */
function privateFolder(env: Environment): string {
  const runtime = env['XDG_RUNTIME_DIR'];
  return runtime === undefined || runtime === ''
    ? join(tmpdir(), `skein-${userInfo().uid}`)
    : join(runtime, 'skein');
}
