/**
 * Binds and probes the lock sockets of one data directory. See data-dir.ts for the locking
 * algorithm.
 */
import { randomBytes } from 'node:crypto';
import {
  chmodSync,
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readdirSync,
  rmdirSync,
  rmSync,
  symlinkSync,
  unlinkSync,
} from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { basename, dirname, join } from 'node:path';
import { removeHostFile, remoteLockHolder, writeHostFile, type LockHost } from './lock-host.ts';

/** The longest Unix socket path that every system accepts (macOS 103, Linux 107). */
const SOCKET_PATH_BYTES_MAX = 103;
const LOCK_NAME_BYTES = 'lock-'.length + 16;

export interface BoundLock {
  /** The file name, which is never reused. */
  readonly name: string;
  readonly server: Server;
}

export class LockDirectory {
  /**
   * A symbolic link to the held lock. It is in the same directory as the locks, so every starting
   * process sees it.
   */
  readonly holderLink: string;
  readonly #folder: string;
  readonly #prefix: string;
  /** The directory path to use in system calls. It may be a shorter alias of `#folder`. */
  readonly #reach: string;
  readonly #descriptor: number | undefined;
  readonly #host: LockHost | undefined;
  /**
   * If a process on another host holds the lock, a message that names the host and the remedy;
   * otherwise ''.
   */
  elsewhere = '';

  /**
   * The locks are always in the data directory, whose path may be too long for a socket address. In
   * that case, Linux reaches it through a file descriptor, and other systems through a symbolic link.
   * @param host The identity of this host, if other hosts may share the directory.
   */
  constructor(dataDir: string, socketPath: string, host: LockHost | undefined) {
    this.#host = host;
    const fits = Buffer.byteLength(dataDir) + 1 + LOCK_NAME_BYTES <= SOCKET_PATH_BYTES_MAX;
    this.#folder = dataDir;
    this.#prefix = process.platform === 'win32' ? basename(socketPath) : 'lock-';
    this.holderLink = join(dataDir, 'node.sock');
    this.#descriptor = !fits && process.platform === 'linux' ? openSync(dataDir, 'r') : undefined;
    this.#reach =
      this.#descriptor === undefined ? this.#folder : `/proc/self/fd/${this.#descriptor}`;
  }

  /**
   * Binds a new lock. Returns undefined on Windows if the pipe is taken, because named pipes are
   * exclusive by themselves.
   */
  async bind(): Promise<BoundLock | undefined> {
    const name =
      process.platform === 'win32'
        ? this.#prefix
        : `${this.#prefix}${randomBytes(8).toString('hex')}`;
    const server = createServer();
    const path = this.#pathTo(name);
    if (this.#host !== undefined) writeHostFile(path, this.#host);
    const error = await withShortPath(path, (short) => listen(server, short));
    if (error === undefined) {
      server.removeAllListeners('error');
      if (process.platform !== 'win32') makePrivate(path);
      return { name, server };
    }
    if (error.code === 'EADDRINUSE') return undefined;
    throw error;
  }

  unbind({ name, server }: BoundLock): void {
    server.close();
    if (process.platform !== 'win32') this.#remove(name);
  }

  /**
   * Deletes a lock socket, and then the file that names its host. In the other order, other hosts
   * could briefly mistake the socket for a local one.
   */
  #remove(name: string): void {
    const path = this.#pathTo(name);
    rmSync(path, { force: true });
    if (this.#host !== undefined) removeHostFile(path);
  }

  /** Returns the names of the other live locks and deletes the stale ones. */
  async othersAlive(own: BoundLock): Promise<string[]> {
    if (process.platform === 'win32') return [];
    const others = readdirSync(this.#reach).filter(
      (name) => this.#isLock(name) && name !== own.name,
    );
    const alive: string[] = [];
    this.elsewhere = '';
    for (const name of others) {
      const path = this.#pathTo(name);
      const state = await withShortPath(path, (short) => LockDirectory.probe(short));
      const host = state === 'dead' && this.#host ? remoteLockHolder(path, this.#host) : '';
      if (host !== '')
        this.elsewhere = `it is locked by a node on host ${host}. If that host is permanently gone, remove ${join(this.#folder, name)}`;
      if (state === 'alive' || host !== '') alive.push(name);
      else if (state === 'dead') this.#remove(name);
    }
    return alive;
  }

  isThere({ name }: BoundLock): boolean {
    return process.platform === 'win32' || existsSync(this.#pathTo(name));
  }

  /** Returns the full path of a lock, even if it is too long for a socket address. */
  pathOf({ name }: BoundLock): string {
    return process.platform === 'win32' ? this.#pathTo(name) : join(this.#folder, name);
  }

  close(): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
  }

  /**
   * Checks whether a lock's process is alive by connecting to its socket. A suspended process
   * counts as alive, and so does a socket that we lack permission to connect to.
   */
  static probe(path: string): Promise<'alive' | 'dead' | 'gone'> {
    return new Promise((resolve) => {
      const socket = connect(path);
      socket.once('connect', () => {
        socket.destroy();
        resolve('alive');
      });
      socket.once('error', (error: NodeJS.ErrnoException) => {
        socket.destroy();
        resolve(
          error.code === 'ENOENT' ? 'gone' : error.code === 'ECONNREFUSED' ? 'dead' : 'alive',
        );
      });
    });
  }

  #isLock(name: string): boolean {
    return name.length === this.#prefix.length + 16 && name.startsWith(this.#prefix);
  }

  #pathTo(name: string): string {
    return process.platform === 'win32' ? `\\\\.\\pipe\\${name}` : `${this.#reach}/${name}`;
  }
}

function listen(server: Server, path: string): Promise<NodeJS.ErrnoException | undefined> {
  return new Promise((resolve) => {
    server.once('error', resolve);
    server.listen(path, () => resolve(undefined));
  });
}

/** Calls `use` with a path to the same file that fits in a socket address. */
async function withShortPath<T>(path: string, use: (short: string) => Promise<T>): Promise<T> {
  if (Buffer.byteLength(path) <= SOCKET_PATH_BYTES_MAX) return await use(path);
  // TMPDIR may be too long itself.
  const temporary = mkdtempSync('/tmp/skein-');
  const link = join(temporary, 'data');
  try {
    symlinkSync(dirname(path), link);
    try {
      return await use(join(link, basename(path)));
    } finally {
      unlinkSync(link);
    }
  } finally {
    rmdirSync(temporary);
  }
}

/**
 * Sets the mode of a lock socket to 0600. A missing file is ignored here and detected later by
 * `isThere`: another process may have deleted it as stale between bind and listen.
 */
function makePrivate(path: string): void {
  try {
    chmodSync(path, 0o600);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
}
