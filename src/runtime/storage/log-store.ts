/**
 * The write-ahead log of one cell on one disk. One frame is written and synced at a time, and
 * everything that arrives meanwhile becomes the next frame, so a slow disk produces larger frames
 * instead of a longer queue. This class owns the log files and snapshots, and depends on Raft only
 * for the format of entries.
 *
 * If the disk is full, the partly written frame is truncated and retried in a new segment. If that
 * fails too, the reserve file is used as the new segment. Once the reserve is used up, the frame
 * waits for disk space, along with every acknowledgement that depends on it.
 */
import { assert } from '../../core/lib/assert.ts';
import type { Bytes } from '../../core/lib/patched-bytes.ts';
import type { LogIndex } from '../../core/lib/ids.ts';
import type { HardState, SnapshotMeta, LogBatch } from '../../core/raft/types.ts';
import type { SkeinError } from '../../errors.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Disk } from '../../ports/disk.ts';
import { run, wait, type Flow } from '../flow.ts';
import { DiskGuard } from './disk-guard.ts';
import { FrameEncoder, type FramePayload, type LogPosition } from './frame.ts';
import { endAfter, FrameQueue, hasContent, type PendingFrame } from './frame-queue.ts';
import { segmentFile, TEMPORARY_SUFFIX } from './names.ts';
import type { Recovered, Repair, SegmentState } from './recover.ts';
import type { LogReserve } from './reserve.ts';
import { removeFiles, SnapshotStore } from './snapshot-store.ts';

/** A segment accepts no more frames once it reaches this size. */
export const SEGMENT_BYTES = 16 * 1024 * 1024;
/**
 * The maximum size of the entries queued for an unresponsive disk. Exceeding it counts as a disk
 * failure.
 */
export const LOG_WAITING_BYTES_MAX = 512 * 1024 * 1024;

/**
 * A small frame that extends the segment is followed by up to this many zeros, which the next
 * frames overwrite. Their syncs then change neither the file's length nor its blocks, and are faster.
 */
const PADDING_BYTES_MAX = 64 * 1024;
/** The padding is at most this fraction of the segment's frames, so that a small log stays small. */
const PADDING_SHARE = 1 / 8;
/** For larger frames, writing the padding would cost more than it saves. */
const PADDED_FRAME_BYTES_MAX = 4096;

export interface LogStoreInit {
  readonly disk: Disk;
  readonly clock: Clock;
  /** The result of `recoverLog` for this disk. It must not be damaged. */
  readonly recovered: Recovered;
  /**
   * Called once with a DISK_FAILED error if the disk fails. No write is acknowledged afterwards.
   */
  readonly fatal: (error: SkeinError) => void;
  /** Reserved space to use when the disk is full. */
  readonly reserve?: LogReserve;
  /** @default SEGMENT_BYTES */
  readonly segmentBytes?: number;
}

interface Encoded {
  readonly payload: FramePayload;
  readonly bytes: Uint8Array;
  readonly crc: number;
}

export class LogStore {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #guard: DiskGuard;
  readonly #reserve: LogReserve | undefined;
  readonly #snapshots: SnapshotStore;
  readonly #repairs: readonly Repair[];
  readonly #segmentBytes: number;
  readonly #queue = new FrameQueue();
  readonly #encoder = new FrameEncoder();
  /** Segments whose first frame is synced. */
  #segments: readonly SegmentState[];
  #started = false;
  /** Whether a frame, or the repair at startup, is being written. */
  #busy = false;
  #busySince: number | undefined;
  #operation = 0;
  /** The number of segment removals in progress. */
  #removals = 0;
  /**
   * Whether the last segment may have trailing bytes after its last frame, from a failed write or
   * from the reserve file.
   */
  #ragged = false;
  /** The end of the last segment including its padding, or 0 until the segment is extended. */
  #paddedTo = 0;
  /** Whether the disk has been full since the last segment reached its size. It stops padding. */
  #wasFull = false;
  // The end of the log, as of the last durable frame.
  #offset: number;
  #frameSequence: number;
  #link: number;
  #last: LogPosition;
  #hard: HardState;
  /** The index of the last entry, including queued ones. */
  #lastIndex: LogIndex;

  constructor(init: LogStoreInit) {
    const { recovered } = init;
    const { writer } = recovered;
    assert(recovered.damage === undefined, 'a damaged log must not be opened for writing');
    this.#disk = init.disk;
    this.#clock = init.clock;
    this.#guard = new DiskGuard(init.fatal, init.clock);
    this.#reserve = init.reserve;
    this.#snapshots = new SnapshotStore(init.disk, this.#guard, writer.snapshots);
    this.#repairs = writer.repairs;
    this.#segmentBytes = init.segmentBytes ?? SEGMENT_BYTES;
    this.#segments = writer.segments;
    this.#offset = writer.offset;
    this.#frameSequence = writer.frameSequence;
    this.#link = writer.link;
    this.#last = writer.last;
    this.#hard = recovered.hard;
    this.#lastIndex = writer.last.index;
    if (writer.reset !== undefined)
      this.#enqueue({ hard: recovered.hard, snapshot: writer.reset, entries: [] }, () => undefined);
    // Write a first frame even for an empty log. Recovery can then treat a snapshot without any log
    // segment as a sign of lost files.
    else if (writer.segments.length === 0)
      this.#enqueue({ hard: recovered.hard, entries: [] }, () => undefined);
  }

  /**
   * Truncates a partly written last frame and syncs the recovered log. After a process crash, the
   * log may exist only in the page cache. `persist` calls this method automatically.
   */
  start(): void {
    if (this.#started) return;
    this.#started = true;
    this.#busy = true;
    this.#busySince = this.#clock.now();
    run(this.#mend());
  }

  /**
   * Writes a batch, and calls `done` once it and all earlier batches are durable. Callbacks are
   * asynchronous and in call order.
   */
  persist(batch: LogBatch, done: () => void): void {
    this.#enqueue(batch, done);
    this.start();
    this.#pump();
  }

  /** Like `persist`, but starts the write once this event loop turn's messages have been sent. */
  persistAfterSends(batch: LogBatch, done: () => void): void {
    this.#enqueue(batch, done);
    this.start();
    this.#clock.settle(() => this.#clock.defer(() => this.#pump()));
  }

  /**
   * Stores a snapshot of the local state, once all earlier batches are durable. A stale snapshot is
   * not written.
   */
  saveSnapshot(meta: SnapshotMeta, sections: readonly Bytes[], done: () => void): void {
    this.persist({ entries: [] }, () => this.#snapshots.save(meta, sections, false, done));
  }

  /**
   * Stores a snapshot received from a leader. The log is not reset to it until `persist` is called
   * with that snapshot.
   */
  installSnapshot(meta: SnapshotMeta, sections: readonly Uint8Array[], done: () => void): void {
    this.persist({ entries: [] }, () => this.#snapshots.save(meta, sections, true, done));
  }

  /** Removes, in the background, the segments that a stored snapshot covers up to `index`. */
  dropBefore(index: LogIndex): void {
    const covered = Math.min(index, this.#snapshots.stored[0]?.index ?? 0);
    const first = this.#segments.findLastIndex((segment) => segment.startIndex <= covered);
    if (first > 0) this.#removeSegments(first);
  }

  /**
   * Returns when the oldest batch that is not yet durable was submitted. The disk watchdog uses
   * this.
   */
  oldestUnsyncedSince(): number | undefined {
    return this.#busySince ?? this.#queue.since;
  }

  /** Identifies the sync that the log is waiting for, if any. Retries on a full disk count as one. */
  get operation(): number | undefined {
    return this.#busy ? this.#operation : undefined;
  }

  /** Whether a write is waiting for disk space. */
  get waitsForSpace(): boolean {
    return this.#guard.waits;
  }

  /**
   * Abandons the writes that are waiting for disk space. `persist` must not be called afterwards.
   */
  stop(): void {
    this.#guard.stop();
  }

  /** Whether all disk operations have ended after `stop`. */
  get quiet(): boolean {
    const writes = Number(this.oldestUnsyncedSince() !== undefined);
    return writes + this.#removals + this.#snapshots.inProgress <= this.#guard.abandoned;
  }

  /** The size of the entries queued behind the frame being written. */
  get waitingBytes(): number {
    return this.#queue.bytes;
  }

  /** Durable snapshots, newest first. */
  get snapshots(): readonly LogPosition[] {
    return this.#snapshots.stored;
  }

  get segments(): readonly SegmentState[] {
    return this.#segments;
  }

  #enqueue(batch: LogBatch, done: () => void): void {
    const { snapshot, truncateAfter, entries } = batch;
    let last = snapshot?.index ?? this.#lastIndex;
    if (truncateAfter !== undefined) last = Math.min(last, truncateAfter);
    const first = entries[0];
    assert(
      first === undefined || first.index === last + 1,
      `entry ${first?.index} does not follow ${last}`,
    );
    assert(
      snapshot === undefined || this.#isStored(snapshot),
      'a snapshot must be stored before the log is reset to it',
    );
    this.#lastIndex = last + entries.length;
    this.#queue.push(batch, this.#clock.now(), done);
    if (this.#queue.bytes > LOG_WAITING_BYTES_MAX)
      this.#guard.fail('write', new Error('the disk cannot keep up with the log'));
  }

  #isStored({ index, term }: LogPosition): boolean {
    return this.#snapshots.stored.some((stored) => stored.index === index && stored.term === term);
  }

  *#mend(): Flow {
    for (const repair of this.#repairs) {
      const { file } = repair;
      if (repair.type === 'remove')
        yield* this.#guard.done(`remove ${file}`, (done) => this.#disk.remove(file, done));
      else
        yield* this.#guard.done(`truncate ${file}`, (done) =>
          this.#disk.truncate(file, repair.length, done),
        );
    }
    const tail = this.#segments.at(-1);
    if (tail !== undefined) yield* this.#renew(segmentFile(tail.sequence));
    yield* this.#syncFolder();
    this.#idle();
  }

  /**
   * Replaces the last segment with a fresh copy. If the previous process exited after a failed
   * sync, the kernel may have marked the unwritten pages clean. They can still be read, but no
   * later sync would write them. Rewriting the file in place could corrupt data that was synced
   * long ago.
   */
  *#renew(file: string): Flow {
    const copy = file + TEMPORARY_SUFFIX;
    const bytes = this.#disk.read(file).subarray(0, this.#offset);
    yield* this.#storeAnew(copy, bytes);
    yield* this.#guard.done(`rename ${file}`, (done) => this.#disk.rename(copy, file, done));
  }

  #idle(): void {
    this.#busy = false;
    this.#busySince = undefined;
    this.#pump();
  }

  #pump(): void {
    if (this.#busy || this.#guard.failed) return;
    const frame = this.#queue.take();
    if (frame === undefined) return;
    this.#busy = true;
    this.#busySince = frame.since;
    this.#operation += 1;
    run(this.#write(frame));
  }

  *#write(frame: PendingFrame): Flow {
    if (hasContent(frame)) yield* this.#append(frame);
    else yield* wait((done) => this.#clock.defer(done));
    if (this.#guard.failed) return;
    // Start the next frame before running this one's callbacks, so that the disk never idles.
    this.#idle();
    for (const done of frame.dones) done();
  }

  *#append(frame: PendingFrame): Flow {
    const tail = this.#segments.at(-1);
    if (this.#offset >= this.#segmentBytes) this.#wasFull = false;
    const goesOn =
      tail !== undefined && frame.mark === undefined && this.#offset < this.#segmentBytes;
    if (goesOn && (yield* this.#extend(segmentFile(tail.sequence), frame))) return;
    // Only the last segment may have trailing bytes, or recovery would treat them as corruption.
    if (tail !== undefined && (this.#ragged || this.#paddedTo > this.#offset))
      yield* this.#cut(segmentFile(tail.sequence));
    this.#paddedTo = 0;
    yield* this.#begin((tail?.sequence ?? 0) + 1, frame);
  }

  /** Appends the frame to the last segment. Returns false if the disk is full. */
  *#extend(file: string, frame: PendingFrame): Flow<boolean> {
    const encoded = this.#encode(frame, false);
    const bytes = this.#padded(encoded.bytes);
    if (yield* this.#store(file, this.#offset, bytes)) {
      this.#paddedTo = Math.max(this.#paddedTo, this.#offset + bytes.length);
      this.#durable(encoded, this.#offset);
      return true;
    }
    this.#ragged = true;
    return false;
  }

  #padded(frame: Uint8Array): Uint8Array {
    const end = this.#offset + frame.length;
    if (this.#wasFull || end <= this.#paddedTo || frame.length > PADDED_FRAME_BYTES_MAX)
      return frame;
    const padding = Math.min(PADDING_BYTES_MAX, end * PADDING_SHARE, this.#segmentBytes - end);
    const bytes = new Uint8Array(frame.length + Math.max(0, Math.floor(padding)));
    bytes.set(frame);
    return bytes;
  }

  /**
   * Writes the frame to a new segment. A frame that resets the log to a snapshot always starts a
   * new segment, so that all earlier segments can be removed.
   */
  *#begin(sequence: number, frame: PendingFrame): Flow {
    const encoded = this.#encode(frame, true);
    yield* this.#storeAnew(segmentFile(sequence), encoded.bytes);
    yield* this.#syncFolder();
    const startIndex = frame.mark?.index ?? this.#last.index;
    this.#segments = [...this.#segments, { sequence, startIndex }];
    this.#durable(encoded, 0);
    if (frame.mark !== undefined) this.#resetTo(frame.mark.index);
  }

  /** Advances the end of the log past a frame that is now durable. */
  #durable({ payload, bytes, crc }: Encoded, offset: number): void {
    this.#offset = offset + bytes.length;
    this.#frameSequence += 1;
    this.#link = crc;
    this.#last = endAfter(payload, this.#last);
    this.#hard = payload.hard ?? this.#hard;
  }

  *#cut(file: string): Flow {
    while (
      !(yield* this.#guard.fits(`truncate ${file}`, (done) =>
        this.#disk.truncate(file, this.#offset, done),
      ))
    )
      yield* this.#room();
    yield* this.#guard.done(`sync ${file}`, (done) => this.#disk.sync(file, done));
    this.#operation += 1;
    this.#ragged = false;
  }

  /**
   * Writes and syncs a new file. If the disk is full, it uses the reserve file or waits for space.
   */
  *#storeAnew(file: string, bytes: Uint8Array): Flow {
    while (!(yield* this.#store(file, 0, bytes))) {
      const reserve = this.#reserve;
      if (reserve?.ready === true) {
        this.#ragged = true;
        yield* wait((done) => reserve.give(file, done));
      } else {
        yield* wait((done) => this.#disk.remove(file, () => done()));
        yield* this.#room();
      }
    }
  }

  /** Writes and syncs the bytes. Returns false if the disk is full. */
  *#store(file: string, offset: number, bytes: Uint8Array): Flow<boolean> {
    const fits = yield* this.#guard.fits(`write ${file}`, (done) =>
      this.#disk.store(file, offset, bytes, done),
    );
    this.#wasFull ||= !fits;
    return fits;
  }

  *#syncFolder(): Flow {
    this.#operation += 1;
    yield* this.#guard.done('sync folder', (done) => this.#disk.syncFolder(done));
  }

  *#room(): Flow {
    yield* wait((done) => this.#guard.whenSpace(done));
  }

  #encode(frame: PendingFrame, begins: boolean): Encoded {
    const payload = this.#payload(frame, begins);
    return { payload, ...this.#encoder.encode(payload, this.#frameSequence + 1, this.#link) };
  }

  #payload({ hard, mark, truncateAfter, entries }: PendingFrame, begins: boolean): FramePayload {
    const written = hard ?? (begins ? this.#hard : undefined);
    return {
      ...(begins ? { start: this.#last } : {}),
      ...(written === undefined ? {} : { hard: written }),
      ...(mark === undefined ? {} : { mark }),
      ...(truncateAfter === undefined ? {} : { truncateAfter }),
      entries,
    };
  }

  #resetTo(index: LogIndex): void {
    this.#removeSegments(this.#segments.length - 1);
    this.#snapshots.removeBefore(index, () => undefined);
  }

  #removeSegments(count: number): void {
    const names = this.#segments.slice(0, count).map(({ sequence }) => segmentFile(sequence));
    this.#segments = this.#segments.slice(count);
    this.#removals += 1;
    removeFiles(this.#disk, this.#guard, names, () => (this.#removals -= 1));
  }
}
