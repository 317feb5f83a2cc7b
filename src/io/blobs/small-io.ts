/**
 * Reads, writes or stats many small files synchronously on a worker thread (small-io-thread.ts).
 * Each call takes microseconds, and a round trip through the thread pool would take several times
 * as long. The contents of all files are transferred in one array.
 */
import fs from 'node:fs';
import path from 'node:path';
import { isTransientError } from '../../ports/blobs.ts';
import { isSealed, isUnsynced, UNSYNCED } from './layout.ts';
import { replaceFileSync } from './replace-file.ts';

/**
 * The largest blob whose sync is deferred. Syncing a larger one costs little compared with
 * transferring it, and keeps the Raft log's syncs from waiting behind much data.
 */
export const SMALL_BYTES_MAX = 128 * 1024;
/** Whether syncing can be deferred. Windows cannot sync a file that is open read-only. */
export const syncsLater = process.platform !== 'win32';

export type SmallJob = {
  readonly folder: string;
  readonly names: readonly string[];
  readonly lengths: readonly number[];
} & (
  | {
      /**
       * Writes each file in the temporary directory `through`, and then moves it to `folder`. An
       * existing file is kept if it has the same content and is sealed (marked as durable).
       */
      readonly op: 'write';
      readonly through: string;
      readonly bytes: Uint8Array;
    }
  | {
      /** `look` returns the modification time of each file in ms. */
      readonly op: 'read' | 'look';
    }
);

/**
 * The result for one file. `present` means that a write was skipped because an intact copy already
 * existed. A number is the byte count of a `read`, or the modification time from a `look`.
 */
export type SmallOutcome =
  | 'written'
  | 'present'
  | { readonly code: string; readonly message: string }
  | number;

export interface SmallResult {
  readonly outcomes: readonly SmallOutcome[];
  /**
   * The contents of all files that were read, concatenated. Each file occupies its requested
   * length, even if fewer bytes were read.
   */
  readonly bytes: Uint8Array;
}

const NOTHING = new Uint8Array(0);
const scratch = new Uint8Array(SMALL_BYTES_MAX);
/** O_NOATIME preserves the access time, but only the owner of a file may use it. */
let readFlags = fs.constants.O_RDONLY | (process.platform === 'linux' ? fs.constants.O_NOATIME : 0);

export function doSmallJob(job: SmallJob): SmallResult {
  if (job.op === 'write')
    return {
      outcomes: eachOf(job, (name, at, length) =>
        writeSmallFile(job, name, job.bytes.subarray(at, at + length)),
      ),
      bytes: NOTHING,
    };
  if (job.op === 'look')
    return {
      outcomes: eachOf(job, (name) => fs.statSync(path.join(job.folder, name)).mtimeMs),
      bytes: NOTHING,
    };
  const bytes = new Uint8Array(job.lengths.reduce((sum, length) => sum + length, 0));
  return {
    outcomes: eachOf(job, (name, at, length) =>
      readOne(path.join(job.folder, name), bytes.subarray(at, at + length)),
    ),
    bytes,
  };
}

function eachOf(
  { names, lengths }: SmallJob,
  work: (name: string, at: number, length: number) => SmallOutcome,
): SmallOutcome[] {
  let at = 0;
  return names.map((name, i) => {
    const from = at;
    at += lengths[i]!;
    try {
      return work(name, from, lengths[i]!);
    } catch (error) {
      const { code = 'EIO', message } = error as NodeJS.ErrnoException;
      return { code, message };
    }
  });
}

/** Performs one `write`, as `SmallJob` describes it. */
export function writeSmallFile(
  { folder, through }: { readonly folder: string; readonly through: string },
  name: string,
  bytes: Uint8Array,
): SmallOutcome {
  const temporary = path.join(through, `small-${name}`);
  try {
    const fd = openNew(temporary);
    try {
      let written = 0;
      while (written < bytes.byteLength) written += fs.writeSync(fd, bytes, written);
      fs.futimesSync(fd, new Date(), UNSYNCED);
    } finally {
      fs.closeSync(fd);
    }
    return placeSmallFile(temporary, path.join(folder, name), bytes);
  } catch (error) {
    fs.rmSync(temporary, { force: true });
    throw error;
  }
}

/**
 * Creates a temporary file, replacing any existing one. Only one worker thread runs at a time, so
 * an existing file must have been left by a terminated thread.
 */
function openNew(temporary: string): number {
  try {
    return fs.openSync(temporary, 'wx', 0o400);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    fs.rmSync(temporary, { force: true });
    return fs.openSync(temporary, 'wx', 0o400);
  }
}

/**
 * Moves a file into place. It uses `link`, which fails if the target exists, so that an unsynced
 * file never replaces a durable one that another thread just stored.
 */
export function placeSmallFile(temporary: string, file: string, bytes: Uint8Array): SmallOutcome {
  let outcome: SmallOutcome | undefined = 'written';
  try {
    fs.linkSync(temporary, file);
  } catch {
    // Either the target exists or the file system does not support hard links.
    outcome = keptAs(file, bytes);
  }
  if (outcome === undefined) replaceFileSync(temporary, file);
  else fs.unlinkSync(temporary);
  return outcome ?? 'written';
}

/**
 * Returns the outcome of a write that keeps the existing file, or undefined if the file must be
 * replaced. An intact unsynced file is kept too, because it may be getting synced at this moment.
 */
export function keptAs(file: string, bytes: Uint8Array): 'present' | 'written' | undefined {
  const stats = fs.statSync(file, { throwIfNoEntry: false });
  if (stats?.size !== bytes.byteLength) return undefined;
  if (!(isSealed(stats) || isUnsynced(stats)) || !hasContent(file, bytes)) return undefined;
  return isSealed(stats) ? 'present' : 'written';
}

function hasContent(file: string, bytes: Uint8Array): boolean {
  try {
    return bytes.byteLength <= SMALL_BYTES_MAX && readSmallFile(file).equals(bytes);
  } catch (error) {
    if (isTransientError(error as Error)) throw error;
    return false;
  }
}

/** Reads a whole file, but at most `bytesMax` bytes, without changing its access time. */
export function readSmallFile(file: string, bytesMax = SMALL_BYTES_MAX): Buffer {
  return Buffer.from(scratch.subarray(0, readOne(file, scratch.subarray(0, bytesMax))));
}

function readOne(file: string, target: Uint8Array): number {
  const fd = openToRead(file);
  try {
    let read = 0;
    while (read < target.byteLength) {
      const count = fs.readSync(fd, target, read, target.byteLength - read, read);
      if (count === 0) break;
      read += count;
    }
    return read;
  } finally {
    fs.closeSync(fd);
  }
}

function openToRead(file: string): number {
  try {
    return fs.openSync(file, readFlags);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EPERM' || readFlags === fs.constants.O_RDONLY)
      throw error;
    readFlags = fs.constants.O_RDONLY;
    return fs.openSync(file, readFlags);
  }
}
