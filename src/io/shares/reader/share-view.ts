/**
 * One request's access to the files of a share. Every path passes through `find`, which keeps it
 * on the share. All calls are synchronous, so the node notices a hang as silence of the process.
 */
import {
  closeSync,
  lstatSync,
  openSync,
  readdirSync,
  readSync,
  realpathSync,
  type Dirent,
} from 'node:fs';
import path from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { isWithin } from '../../../pipeline/files/links.ts';
import type { Inspection } from './health.ts';
import { PathProblem, problemOf } from './problem.ts';

/** A request lets the others, including health checks, take a turn after this long. */
const TURN_MS = 10;
const buffer = Buffer.allocUnsafe(256 * 1024);

export interface Entry {
  /** The absolute path with symlinks resolved. */
  readonly real: string;
  readonly kind: 'file' | 'directory' | 'other';
  readonly size: number;
  readonly modifiedUs: bigint;
  /** Whether the file system may keep times only in whole seconds. */
  readonly isTimeCoarse: boolean;
}

export class ShareView {
  readonly #share: Inspection;
  readonly #signal: AbortSignal;
  readonly #directories = new Map<string, Entry>();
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
    if (total !== file.size || this.#entryAt(file.real).modifiedUs !== file.modifiedUs)
      throw new PathProblem('changed while it was being read');
  }

  #entryAt(real: string): Entry {
    const stats = lstatSync(real, { bigint: true });
    if (stats.isSymbolicLink()) return this.#entryAt(this.#targetOf(real));
    const kind = stats.isFile() ? 'file' : stats.isDirectory() ? 'directory' : 'other';
    const { size, mtimeNs, ctimeNs } = stats;
    // A file from an archive has whole seconds on any file system, but not in its `ctime`.
    const isTimeCoarse = mtimeNs % 1_000_000_000n === 0n && ctimeNs % 10_000_000n === 0n;
    return { real, kind, size: Number(size), modifiedUs: mtimeNs / 1000n, isTimeCoarse };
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

export function below(directory: string, where: string): string {
  return directory === '' || where === '' ? directory + where : `${directory}/${where}`;
}
