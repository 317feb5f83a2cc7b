/**
 * One request's access to the files of a share. Every path passes through `find`, which keeps it
 * on the share. All calls are synchronous, so the node notices a hang as silence of the process.
 */
import {
  closeSync,
  fstatSync,
  lstatSync,
  openSync,
  readdirSync,
  readSync,
  realpathSync,
  statfsSync,
  type BigIntStats,
  type Dirent,
} from 'node:fs';
import path from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { isWithin } from '../../../../pipeline/files/links.ts';
import type { Inspection } from './health.ts';
import { PathProblem, problemOf } from './problem.ts';

/** A request lets the others, including health checks, take a turn after this long. */
const TURN_MS = 10;
const buffer = Buffer.allocUnsafe(256 * 1024);
/** The longest tick of file times that have fractions of a second, and of those without (FAT). */
const FINE_TICK_MS = 20;
const COARSE_TICK_MS = 2000 + FINE_TICK_MS;

const NFS = 0x6969;
/** The `statfs` types whose change time no program can set. SMB, FAT and FUSE may make it up. */
const WITH_CHANGE_TIME: ReadonlySet<number> = new Set([
  NFS,
  0xef53, // ext4
  0x58465342, // XFS
  0x9123683e, // Btrfs
  0x2fc12fc1, // ZFS
  0x00c36400, // Ceph
  0x0bd00bd0, // Lustre
  0x47504653, // GPFS
]);

export interface Entry {
  /** The absolute path with symlinks resolved. */
  readonly real: string;
  readonly kind: 'file' | 'directory' | 'other';
  readonly size: number;
  readonly modifiedUs: bigint;
  /** Two writes within this time may give the file the same times. */
  readonly tickMs: number;
  readonly device: bigint;
  /** The path, inode, size and times, which identify the content if `hasChangeTime` is true. */
  readonly identity: string;
}

export class ShareView {
  readonly #share: Inspection;
  readonly #signal: AbortSignal;
  readonly #directories = new Map<string, Entry>();
  readonly #typesByDevice = new Map<bigint, number>();
  #turnEndsAt = performance.now() + TURN_MS;

  constructor(share: Inspection, signal: AbortSignal) {
    this.#share = share;
    this.#signal = signal;
  }

  get root(): string {
    return this.#share.root;
  }

  /** @throws If the request was cancelled. */
  async pause(): Promise<void> {
    if (performance.now() < this.#turnEndsAt) return;
    await setImmediate();
    this.#signal.throwIfAborted();
    this.#turnEndsAt = performance.now() + TURN_MS;
  }

  /** @param where A path below the root, separated by `/`. */
  find(where: string): Entry {
    const known = this.#directories.get(where);
    if (known !== undefined) return known;
    const entry = this.#entryAt(this.placeOf(where));
    if (entry.kind !== 'directory') return entry;
    const why = this.#share.unmounted.get(entry.real);
    if (why !== undefined)
      throw new PathProblem(`needs ${entry.real}, which is not mounted, although ${why}`);
    this.#directories.set(where, entry);
    return entry;
  }

  /** Returns the absolute path, with symlinks resolved in all parts but the last. */
  placeOf(where: string): string {
    if (where === '') return this.root;
    const slash = where.lastIndexOf('/');
    const name = where.slice(slash + 1);
    if (name === '..' || name.includes(path.sep)) throw new PathProblem('could leave the share');
    const { real } = this.find(where.slice(0, Math.max(0, slash)));
    return real.endsWith(path.sep) ? real + name : real + path.sep + name;
  }

  file(where: string): Entry {
    const entry = this.find(where);
    if (entry.kind === 'file') return entry;
    throw new PathProblem(
      entry.kind === 'other' ? 'is neither a file nor a directory' : 'is a directory, not a file',
    );
  }

  /** An NFS client caches a file's times for up to a minute, but asks the server when it opens it. */
  refreshed(file: Entry): Entry {
    if (this.#fileSystemOf(file) !== NFS) return file;
    const descriptor = openSync(file.real, 'r');
    try {
      return entryOf(file.real, fstatSync(descriptor, { bigint: true }));
    } finally {
      closeSync(descriptor);
    }
  }

  hasChangeTime(file: Entry): boolean {
    return WITH_CHANGE_TIME.has(this.#fileSystemOf(file));
  }

  children(where: string): Dirent[] {
    return readdirSync(this.find(where).real, { withFileTypes: true });
  }

  /** @param take Must copy what it keeps. */
  async read(file: Entry, take: (bytes: Uint8Array) => void): Promise<void> {
    const descriptor = openSync(file.real, 'r');
    let total = 0;
    try {
      while (total <= file.size) {
        const count = readSync(descriptor, buffer);
        if (count === 0) break;
        take(buffer.subarray(0, count));
        total += count;
        await this.pause();
      }
    } finally {
      closeSync(descriptor);
    }
    if (
      total !== file.size ||
      this.refreshed(this.#entryAt(file.real)).modifiedUs !== file.modifiedUs
    )
      throw new PathProblem('changed while it was being read');
  }

  #fileSystemOf({ device, real }: Entry): number {
    if (process.platform !== 'linux') return 0;
    if (!this.#typesByDevice.has(device))
      this.#typesByDevice.set(
        device,
        Number(statfsSync(real, { bigint: true }).type & 0xffffffffn),
      );
    return this.#typesByDevice.get(device)!;
  }

  #entryAt(real: string): Entry {
    const stats = lstatSync(real, { bigint: true });
    if (stats.isSymbolicLink()) return this.#entryAt(this.#targetOf(real));
    return entryOf(real, stats);
  }

  #targetOf(link: string): string {
    try {
      const target = realpathSync.native(link);
      if (isWithin(this.root, target)) return target;
    } catch (error) {
      throw problemOf(error).isMissing ? new PathProblem('is a broken symlink', true) : error;
    }
    throw new PathProblem('leaves the share through a symlink');
  }
}

function entryOf(real: string, stats: BigIntStats): Entry {
  const kind = stats.isFile() ? 'file' : stats.isDirectory() ? 'directory' : 'other';
  const { dev, ino, size, mtimeNs, ctimeNs } = stats;
  // A file from an archive has whole seconds on any file system, but not in its `ctime`.
  const isTimeCoarse = mtimeNs % 1_000_000_000n === 0n && ctimeNs % 10_000_000n === 0n;
  return {
    real,
    kind,
    size: Number(size),
    modifiedUs: mtimeNs / 1000n,
    tickMs: isTimeCoarse ? COARSE_TICK_MS : FINE_TICK_MS,
    device: dev,
    identity: `${dev} ${ino} ${size} ${mtimeNs} ${ctimeNs} ${real}`,
  };
}

export function below(directory: string, where: string): string {
  return directory === '' || where === '' ? directory + where : `${directory}/${where}`;
}
