/**
 * Records the stdout and stderr of one execution. The tail is kept in memory. A file is created
 * once the output outgrows the tail or might be read live, so an execution that prints little and
 * ends quickly has none. The beginning and the end are kept:
 *
 *     l7        the first LOG_HEAD_BYTES
 *     l7.1 …    the rest, in segments; the oldest is deleted once there are enough newer ones
 *     l7.index  the timestamps and step boundaries, always written before the output they cover
 *
 * The files are joined when the execution ends. While too much output is waiting for the disk, the
 * pipe is not read and the process blocks. A write error ends the log but not the module, and the
 * tail is still kept.
 */
import { appendFile, open, rm, type FileHandle } from 'node:fs/promises';
import {
  LOG_INDEX_PIECE_LENGTH,
  type StepBoundary,
  type StepEnd,
} from '../../core/lib/log-index.ts';
import { truncationMarker } from '../../core/lib/truncation-marker.ts';
import { errorMessage } from '../../errors.ts';
import type { LogPiece } from '../../ports/executor.ts';
import {
  LOG_END_BYTES,
  LOG_FLUSH_MS,
  LOG_HEAD_BYTES,
  LOG_PENDING_BYTES_MAX,
  LOG_SEGMENT_BYTES,
} from '../shared/limits.ts';
import type { SecretMask } from '../shared/secret-mask.ts';
import { Tail } from '../shared/tail.ts';
import { LogIndexWriter } from './log-index-writer.ts';

export interface LogSizes {
  readonly headBytes: number;
  /** Must be a multiple of `segmentBytes`. */
  readonly endBytes: number;
  readonly segmentBytes: number;
  readonly pendingBytesMax: number;
}

export const logSizes: LogSizes = {
  headBytes: LOG_HEAD_BYTES,
  endBytes: LOG_END_BYTES,
  segmentBytes: LOG_SEGMENT_BYTES,
  pendingBytesMax: LOG_PENDING_BYTES_MAX,
};

/** The location of the log of a running execution. */
export interface LiveLog {
  readonly path: string;
  /**
   * The number of the oldest segment file that still exists after the log's head. Earlier segments
   * have been deleted.
   */
  readonly firstSegment: number;
}

export interface KeptLog {
  readonly path: string;
  readonly cut: number;
  readonly cutAt: number;
  /** The file with the log's index, if the index is too long to be part of the result. */
  readonly indexPath?: string;
}

/** Once this much output is pending, it is written without waiting for the flush timer. */
const BATCH_BYTES = 1024 * 1024;
/** The longest UTF-8 encoding of one character. */
const CHARACTER_BYTES_MAX = 4;
/**
 * When the middle of a log is dropped, the cut moves forward by up to this many bytes, so that the
 * rest begins with a whole line.
 */
const LINE_SEARCH_BYTES = 64 * 1024;
const NEWLINE = 0x0a;

export class OutputLog {
  readonly tail = new Tail();
  /** The mask for the execution's secrets. Each writer applies it to its own stream before `append`. */
  readonly mask: SecretMask | undefined;
  readonly #path: string;
  readonly #onLive: (live: LiveLog) => void;
  readonly #sizes: LogSizes;
  readonly #index = new LogIndexWriter();
  /** The number of bytes of output so far. */
  #length = 0;
  #needsFile = false;
  #pending: Uint8Array[] = [];
  #pendingBytes = 0;
  #written = 0;
  /**
   * The number of the log file being written: 0 for the first file, 1 and up for later segments,
   * and -1 if there is no file yet.
   */
  #segment = -1;
  #firstSegment = 1;
  #handle: FileHandle | undefined;
  #pump: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;
  #waiting: (() => void)[] = [];
  #problem = '';
  #finished = false;

  /**
   * @param onLive Called when the file is created, and whenever its oldest segment is deleted.
   */
  constructor(
    path: string,
    onLive: (live: LiveLog) => void,
    sizes: LogSizes = logSizes,
    mask?: SecretMask,
  ) {
    this.mask = mask;
    this.#path = path;
    this.#onLive = onLive;
    this.#sizes = sizes;
  }

  /** The reason the log was abandoned, or ''. */
  get problem(): string {
    return this.#problem;
  }

  /** The log's index if it is short, and '' if it is empty or has its own file. */
  get shortIndex(): string {
    return this.#index.short ?? '';
  }

  /** Whether the result can hold the whole log, so that no file has to be stored. */
  get #isShort(): boolean {
    return !this.#needsFile && this.tail.isWhole && this.#index.short !== undefined;
  }

  get full(): boolean {
    return this.#pendingBytes >= this.#sizes.pendingBytesMax;
  }

  /**
   * Returns false if too much output is waiting for the disk. The caller should then stop reading
   * until `whenDrained` calls back.
   */
  append(bytes: Uint8Array): boolean {
    if (bytes.byteLength === 0 || this.#finished) return true;
    this.tail.append(bytes);
    if (this.#problem !== '') return true;
    this.#index.output(this.#length, Date.now());
    this.#length += bytes.byteLength;
    this.#pending.push(bytes);
    this.#pendingBytes += bytes.byteLength;
    if (this.#pendingBytes >= Math.min(BATCH_BYTES, this.#sizes.pendingBytesMax)) this.#write();
    else this.#writeSoon();
    return !this.full;
  }

  /**
   * Marks that the following output belongs to a step. Boundaries add nothing to the output;
   * readers of the log show them.
   */
  beginStep(name: string): void {
    this.#mark({ name });
  }

  /** Marks the end of a step, after its last output. A skipped step needs no `beginStep`. */
  endStep(name: string, { result, exitCode, durationMs }: StepEnd): void {
    const end = { result, exitCode, durationMs: Math.round(durationMs) };
    this.#mark({ name, end });
  }

  #mark(boundary: StepBoundary): void {
    if (this.#finished || this.#problem !== '') return;
    const name = this.mask?.message(boundary.name) ?? boundary.name;
    this.#index.step(this.#length, Date.now(), { ...boundary, name });
    this.#writeSoon();
  }

  /** Stores the log in a file however short it is, because the result will hold other lines. */
  requireFile(): void {
    this.#needsFile = true;
  }

  whenDrained(callback: () => void): void {
    if (this.full) this.#waiting.push(callback);
    else callback();
  }

  /**
   * Ends the log without touching the disk, if all output fits into the in-memory tail and no file
   * exists. Otherwise it does nothing and returns false.
   */
  endWithoutFile(): boolean {
    if (!this.#isShort || this.#segment >= 0 || this.#pump !== undefined) return false;
    this.#finished = true;
    clearTimeout(this.#timer);
    this.#pending = [];
    return true;
  }

  /**
   * Ends the log and returns its file, or undefined if the tail holds all output or a write failed.
   */
  async finish(): Promise<KeptLog | undefined> {
    this.#finished = true;
    clearTimeout(this.#timer);
    if (this.#isShort) this.#discardPending();
    else this.#write();
    while (this.#pump !== undefined) await this.#pump;
    const kept =
      this.#isShort || this.#problem !== ''
        ? undefined
        : await this.#join().catch((error: unknown) => this.#giveUp(error));
    await this.#handle?.close().catch(() => undefined);
    this.#handle = undefined;
    if (kept === undefined && this.#segment >= 0)
      await rm(this.#path, { force: true }).catch(() => undefined);
    await this.#removeSegments(this.#firstSegment, this.#segment + 1);
    const indexPath = indexPathOf(this.#path);
    if (kept !== undefined && this.#index.short === undefined) return { ...kept, indexPath };
    await rm(indexPath, { force: true }).catch(() => undefined);
    return kept;
  }

  get #hasPending(): boolean {
    return this.#pending.length > 0 || this.#index.hasUnwritten;
  }

  #discardPending(): void {
    this.#pending = [];
    this.#index.takeUnwritten();
  }

  #writeSoon(): void {
    if (this.#pump === undefined) this.#timer ??= setTimeout(() => this.#write(), LOG_FLUSH_MS);
  }

  #write(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#pump ??= this.#writeAll()
      .catch((error: unknown) => this.#giveUp(error))
      .finally(() => {
        this.#pump = undefined;
        // More output arrived while the last write was finishing.
        if (this.#hasPending) this.#write();
        this.#drained();
      });
  }

  async #writeAll(): Promise<void> {
    // Yield first, so that `#pump` is assigned and `finish` can wait for it.
    await Promise.resolve();
    while (this.#hasPending) {
      const batch = this.#pending.length === 1 ? this.#pending[0]! : Buffer.concat(this.#pending);
      this.#pending = [];
      const marks = this.#index.takeUnwritten();
      if (this.#segment < 0) await this.#begin(0);
      if (marks !== '') await appendFile(indexPathOf(this.#path), marks, { mode: 0o600 });
      await this.#writeParts(batch);
      this.#pendingBytes -= batch.byteLength;
      this.#drained();
    }
  }

  async #writeParts(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.byteLength;) {
      const { segment, offset, room } = placeInLog(this.#written, this.#sizes);
      if (segment !== this.#segment) await this.#begin(segment);
      const part = bytes.subarray(at, at + Math.min(room, bytes.byteLength - at));
      await writeWhole(this.#handle!, part, offset);
      at += part.byteLength;
      this.#written += part.byteLength;
    }
  }

  async #begin(segment: number): Promise<void> {
    await this.#handle?.close();
    this.#handle = undefined;
    this.#handle = await open(segmentPath(this.#path, segment), 'w+', 0o600);
    this.#segment = segment;
    // Keep enough complete segments to cover `endBytes`, in addition to the new, empty segment.
    const first = Math.max(1, segment - this.#sizes.endBytes / this.#sizes.segmentBytes);
    const gone = this.#firstSegment;
    this.#firstSegment = first;
    if (segment === 0 || first > gone) this.#onLive({ path: this.#path, firstSegment: first });
    await this.#removeSegments(gone, first);
  }

  /**
   * Joins the kept beginning and end of the log into one file. If the middle was dropped, a
   * truncation marker goes between them.
   */
  async #join(): Promise<KeptLog> {
    const { headBytes, endBytes } = this.#sizes;
    if (this.#segment <= 0) return { path: this.#path, cut: 0, cutAt: 0 };
    await this.#handle?.close();
    this.#handle = await open(this.#path, 'r+');
    let from = headBytes;
    let mark: Uint8Array = new Uint8Array(0);
    if (this.#written > headBytes + endBytes) {
      from = await this.#lineStart(this.#written - endBytes);
      mark = Buffer.from(truncationMarker(from - headBytes));
    }
    await writeWhole(this.#handle, mark, headBytes);
    let end = headBytes + mark.byteLength;
    for (let at = from; at < this.#written;) {
      const part = await readLog(
        { path: this.#path, firstSegment: this.#firstSegment },
        at,
        BATCH_BYTES,
        this.#sizes,
      );
      if (part.bytes.byteLength === 0) throw new Error('a segment file of the log is missing');
      await writeWhole(this.#handle, part.bytes, end);
      at += part.bytes.byteLength;
      end += part.bytes.byteLength;
    }
    return { path: this.#path, cut: from - headBytes, cutAt: from === headBytes ? 0 : headBytes };
  }

  async #lineStart(from: number): Promise<number> {
    const live = { path: this.#path, firstSegment: this.#firstSegment };
    for (let at = from - 1; at < from + LINE_SEARCH_BYTES;) {
      const { bytes } = await readLog(live, at, LINE_SEARCH_BYTES, this.#sizes);
      const newline = bytes.indexOf(NEWLINE);
      if (newline >= 0) return at + newline + 1;
      if (bytes.byteLength === 0) break;
      at += bytes.byteLength;
    }
    return from;
  }

  #giveUp(error: unknown): undefined {
    this.#problem = errorMessage(error);
    this.#discardPending();
    this.#pendingBytes = 0;
  }

  #drained(): void {
    if (this.full) return;
    for (const callback of this.#waiting.splice(0)) callback();
  }

  async #removeSegments(from: number, to: number): Promise<void> {
    for (let segment = from; segment < to; segment++)
      await rm(segmentPath(this.#path, segment), { force: true }).catch(() => undefined);
  }
}

function indexPathOf(path: string): string {
  return `${path}.index`;
}

function segmentPath(path: string, segment: number): string {
  return segment === 0 ? path : `${path}.${segment}`;
}

/**
 * Maps a position in the output to its segment, its offset there, and the bytes left in that
 * segment.
 */
function placeInLog(
  at: number,
  { headBytes, segmentBytes }: LogSizes,
): { readonly segment: number; readonly offset: number; readonly room: number } {
  if (at < headBytes) return { segment: 0, offset: at, room: headBytes - at };
  const beyond = at - headBytes;
  const offset = beyond % segmentBytes;
  return { segment: 1 + Math.floor(beyond / segmentBytes), offset, room: segmentBytes - offset };
}

/**
 * Reads part of a live log. Returns no bytes if there is no output at `at` yet, and a later offset
 * if that part has been deleted.
 */
export async function readLog(
  live: LiveLog,
  at: number,
  length: number,
  sizes: LogSizes = logSizes,
): Promise<{ readonly offset: number; readonly bytes: Uint8Array }> {
  const { path, firstSegment } = live;
  const from =
    at >= sizes.headBytes
      ? Math.max(at, sizes.headBytes + (firstSegment - 1) * sizes.segmentBytes)
      : at;
  const { segment, offset, room } = placeInLog(from, sizes);
  const bytes = await readSegment(segmentPath(path, segment), offset, Math.min(length, room));
  // If only a few bytes of this segment remain, they may be part of a UTF-8 character. Continue
  // into the next segment then, or the caller would wait forever for the rest of the character.
  if (room >= CHARACTER_BYTES_MAX || room >= length || bytes.byteLength < room)
    return { offset: from, bytes };
  if (firstSegment > segment + 1) return readLog(live, from + room, length, sizes);
  const rest = await readSegment(segmentPath(path, segment + 1), 0, length - room);
  return { offset: from, bytes: Buffer.concat([bytes, rest]) };
}

/**
 * Reads part of a live log together with its index from `indexFrom` on. While the rest of the index
 * is longer than one piece, no output is returned, so that a reader never has output without its
 * marks.
 */
export async function readIndexedLog(
  live: LiveLog,
  at: number,
  length: number,
  indexFrom: number,
): Promise<LogPiece> {
  const piece = await readLog(live, at, length);
  const marks = await readSegment(indexPathOf(live.path), indexFrom, LOG_INDEX_PIECE_LENGTH);
  const index = Buffer.from(marks).toString('latin1');
  return index.length < LOG_INDEX_PIECE_LENGTH
    ? { ...piece, index }
    : { offset: at, bytes: new Uint8Array(0), index };
}

/** Returns no bytes if the file does not exist. */
async function readSegment(file: string, offset: number, length: number): Promise<Uint8Array> {
  let handle: FileHandle;
  try {
    handle = await open(file, 'r');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return new Uint8Array(0);
    throw error;
  }
  try {
    const bytes = new Uint8Array(length);
    const { bytesRead } = await handle.read(bytes, 0, length, offset);
    return bytes.subarray(0, bytesRead);
  } finally {
    await handle.close();
  }
}

async function writeWhole(handle: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  for (let written = 0; written < bytes.byteLength;) {
    const { bytesWritten } = await handle.write(
      bytes,
      written,
      bytes.byteLength - written,
      position + written,
    );
    if (bytesWritten === 0) throw new Error('a write to the log file stored 0 bytes');
    written += bytesWritten;
  }
}
