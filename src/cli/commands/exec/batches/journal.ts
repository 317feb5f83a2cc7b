/**
 * Stores the entries of a batch in the user's cache directory, one JSON line each. A spool beside the
 * journal keeps standard output until the batch is complete, because a node may not outlive it.
 */
import { hash, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { errorMessage, tryOr, usageError } from '../../../../errors.ts';
import { cacheRoot } from '../../../../io/paths.ts';
import { line, type CliIo } from '../../../io.ts';
import { EXEC_BATCHES_KEPT_MAX } from '../../../limits.ts';
import { syncDescriptor, syncPath } from '../delivery/durable-paths.ts';
import { upwardsFrom } from '../inputs/sent-tree.ts';

/** The size of all complete journals that are kept, and likewise of the others with their spools. */
const KEPT_BYTES_MAX = 2 ** 30;
/** How long an unused journal is kept. It holds the values of `--env`, so it must expire. */
const KEPT_MS_MAX = 30 * 24 * 60 * 60 * 1000;
/** The extension changes with the format, so that no version reads another's journal. */
const EXTENSION = '.v1';
const SPOOL = '.stdout';
/** A directory for the large outputs of a streaming run, each until it is its turn. */
const OUTPUTS = '.outputs';
const NEWLINE = 0x0a;

export interface StoredBatch {
  readonly file: string;
  /** Identifies the command, with the options that can change its results. */
  readonly key: string;
}

export class Journal {
  readonly #io: CliIo;
  readonly #file: string;
  /** It is undefined once the journal is closed or has failed. */
  #files: { readonly entries: number; readonly spool: number } | undefined;
  #directorySync: Promise<unknown> | undefined;
  spoolBytes = 0;

  /** A journal that cannot be written draws a warning, and is then ignored. */
  constructor(io: CliIo, file: string) {
    this.#io = io;
    this.#file = file;
    try {
      fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
      const spool = fs.openSync(file + SPOOL, 'a+', 0o600);
      this.#files = { entries: fs.openSync(file, 'a', 0o600), spool };
      this.spoolBytes = fs.fstatSync(spool).size;
    } catch (error) {
      this.#fail(error);
    }
  }

  static create(io: CliIo, key: string): Journal {
    const directory = directoryOf(io);
    tryOr(() => prune(directory), undefined);
    const name = `${digestOf(io.cwd)}-${key}-${randomBytes(6).toString('hex')}${EXTENSION}`;
    return new Journal(io, path.join(directory, name));
  }

  /** Identifies the batch, without revealing its command or directory. */
  get id(): string {
    return digestOf(path.basename(this.#file));
  }

  get isOpen(): boolean {
    return this.#files !== undefined;
  }

  append(entry: object): void {
    this.#write('entries', `${JSON.stringify(entry)}\n`);
  }

  /** Appends to the spool. */
  spool(bytes: Uint8Array): void {
    this.#write('spool', bytes);
    this.spoolBytes += bytes.byteLength;
  }

  /** Whether the spool reaches to this offset. */
  hasSpooled(end: number): boolean {
    return this.isOpen && end <= this.spoolBytes;
  }

  readSpool(offset: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length);
    if (fs.readSync(this.#files!.spool, bytes, 0, length, offset) !== length)
      throw usageError(`${this.#file}${SPOOL} has been truncated`);
    return bytes;
  }

  /** Returns the path of a large output. The file exists only if it is complete and synced. */
  outputPath(cid: string): string {
    return path.join(this.#file + OUTPUTS, cid);
  }

  /** Makes the entries and the spool durable. */
  async sync(): Promise<void> {
    if (this.#files === undefined) throw new Error(`${this.#file} cannot be written`);
    await Promise.all(Object.values(this.#files).map(syncDescriptor));
    this.#directorySync ??= Promise.all(upwardsFrom(path.dirname(this.#file)).map(syncPath));
    await this.#directorySync;
  }

  /** @param isComplete Whether nothing is left to run or to write. */
  close(isComplete: boolean): void {
    for (const descriptor of Object.values(this.#files ?? {})) fs.closeSync(descriptor);
    this.#files = undefined;
    for (const suffix of isComplete ? [SPOOL, OUTPUTS] : [])
      tryOr(() => fs.rmSync(this.#file + suffix, { recursive: true }), undefined);
  }

  remove(): void {
    this.close(true);
    tryOr(() => fs.rmSync(this.#file), undefined);
  }

  #write(file: 'entries' | 'spool', data: string | Uint8Array): void {
    try {
      if (this.#files !== undefined) fs.writeFileSync(this.#files[file], data);
    } catch (error) {
      this.#fail(error);
    }
  }

  /** An incomplete journal is deleted, because it would misjudge the files that arrive later. */
  #fail(error: unknown): void {
    this.remove();
    line(this.#io.stderr, `skein: warning: --resume will not be possible: ${errorMessage(error)}`);
  }
}

/** Returns the batches that ran in the current directory, the most recent first. */
export function storedBatches(io: CliIo): StoredBatch[] {
  const prefix = `${digestOf(io.cwd)}-`;
  return tryOr(() => newestFirst(directoryOf(io), prefix), []).map(({ file }) => ({
    file,
    key: path.basename(file).split('-')[1]!,
  }));
}

/** @throws SkeinError OPTION_INVALID */
export function readJournal({ file }: StoredBatch, take: (entry: unknown) => void): void {
  try {
    const bytes = fs.readFileSync(file);
    let start = 0;
    for (let end; (end = bytes.indexOf(NEWLINE, start)) !== -1; start = end + 1)
      take(JSON.parse(bytes.toString('utf8', start, end)));
  } catch (error) {
    throw usageError(
      `The record of an earlier batch cannot be read: ${errorMessage(error)}`,
      `Delete ${file}, or run the command without --resume.`,
    );
  }
}

/** Opens the journal of a loaded batch that no other process works on. */
export function reopenJournal(io: CliIo, { file }: StoredBatch): Journal {
  // A process that was killed may have left half an entry.
  tryOr(() => fs.truncateSync(file, fs.readFileSync(file).lastIndexOf(NEWLINE) + 1), undefined);
  return new Journal(io, file);
}

export function digestOf(text: string): string {
  return hash('sha256', text).slice(0, 24);
}

function directoryOf(io: CliIo): string {
  return path.join(cacheRoot(io.env), 'exec');
}

function newestFirst(directory: string, prefix = ''): { file: string; stats: fs.Stats }[] {
  return fs
    .readdirSync(directory)
    .filter((name) => name.startsWith(prefix) && name.endsWith(EXTENSION))
    .flatMap((name) => {
      const file = path.join(directory, name);
      const stats = fs.statSync(file, { throwIfNoEntry: false });
      return stats === undefined ? [] : { file, stats };
    })
    .toSorted((a, b) => b.stats.mtimeMs - a.stats.mtimeMs);
}

/** Deletes the oldest journals. Complete batches, which have no spool, never displace the others. */
function prune(directory: string): void {
  const [complete, unfinished] = [0, 1].map(() => ({ count: 0, bytes: 0 }));
  for (const { file, stats } of newestFirst(directory)) {
    const spool = fs.statSync(file + SPOOL, { throwIfNoEntry: false });
    const newer = (spool === undefined ? complete : unfinished)!;
    const isExpired = Date.now() - stats.mtimeMs > KEPT_MS_MAX;
    if (++newer.count >= EXEC_BATCHES_KEPT_MAX || newer.bytes > KEPT_BYTES_MAX || isExpired)
      for (const each of [file, file + SPOOL, file + OUTPUTS])
        fs.rmSync(each, { force: true, recursive: true });
    newer.bytes += stats.size + (spool?.size ?? 0);
  }
}
