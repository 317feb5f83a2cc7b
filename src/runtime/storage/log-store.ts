/**
 * The write-ahead log of one cell on one disk. One frame is written and synced at a time; what arrives meanwhile is the
 * next frame, so a slow disk makes larger frames and not a longer queue. Owns the log files and the snapshots; knows
 * nothing of Raft but the form of its entries.
 *
 * A frame for which there is no room begins a new segment: what was written of it is cut off first. Without room for that
 * either the segment is made of the room that was set aside; when that is used up the frame waits, and with it all that
 * would have to be answered for.
 */
import { assert } from '../../core/lib/assert.ts';
import type { LogIndex } from '../../core/lib/ids.ts';
import type { HardState, SnapshotMeta } from '../../core/raft/types.ts';
import type { SkeinError } from '../../errors.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Disk } from '../../ports/disk.ts';
import { run, wait, type Flow } from '../flow.ts';
import { DiskGuard } from './disk-guard.ts';
import { FrameEncoder, type FramePayload, type LogPosition } from './frame.ts';
import {
  endAfter,
  FrameQueue,
  hasContent,
  type LogBatch,
  type PendingFrame,
} from './frame-queue.ts';
import { segmentFile, TEMPORARY_SUFFIX } from './names.ts';
import type { Recovered, Repair, SegmentState } from './recover.ts';
import type { LogReserve } from './reserve.ts';
import { removeFiles, SnapshotStore } from './snapshot-store.ts';

/** A segment takes no more frames once it is this large. */
export const SEGMENT_BYTES = 16 * 1024 * 1024;
/** Entries that wait for a disk that does not answer; more is a failure of the disk. */
export const LOG_WAITING_BYTES_MAX = 512 * 1024 * 1024;

export interface LogStoreInit {
  readonly disk: Disk;
  readonly clock: Clock;
  /** What `recoverLog` found on this disk. Must not be damaged. */
  readonly recovered: Recovered;
  /** Called once, with DISK_FAILED; after it nothing is acknowledged any more. */
  readonly fatal: (error: SkeinError) => void;
  /** Room for a full disk. */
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
  /** A frame (or the repair at the start) is under way. */
  #busy = false;
  #busySince: number | undefined;
  /** Removals of segments that are under way. */
  #removals = 0;
  /** The last segment may go on behind its last frame: with what there was no room for, or with what was set aside. */
  #ragged = false;
  // The end of the log, as of the last frame that is durable.
  #offset: number;
  #frameSequence: number;
  #link: number;
  #last: LogPosition;
  #hard: HardState;
  /** Last entry once everything that waits is written. */
  #lastIndex: LogIndex;

  constructor(init: LogStoreInit) {
    const { recovered } = init;
    const { writer } = recovered;
    assert(recovered.damage === undefined, 'a damaged log is not written to');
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
    // Even an empty log gets its first frame at once: a snapshot without a log then always means that files were lost.
    else if (writer.segments.length === 0)
      this.#enqueue({ hard: recovered.hard, entries: [] }, () => undefined);
  }

  /**
   * Cuts the torn tail and makes durable what was read: after a mere process crash it may still be in the page cache
   * only, and the node is about to answer for it. `persist` starts by itself.
   */
  start(): void {
    if (this.#started) return;
    this.#started = true;
    this.#busy = true;
    this.#busySince = this.#clock.now();
    run(this.#mend());
  }

  /** Calls `done`, in the order of the calls and never from inside one, when this and all before is durable. */
  persist(batch: LogBatch, done: () => void): void {
    this.#enqueue(batch, done);
    this.start();
    this.#pump();
  }

  /** Stores a snapshot of the own state, once all that was persisted before is durable. A stale one is not written. */
  saveSnapshot(meta: SnapshotMeta, sections: readonly Uint8Array[], done: () => void): void {
    this.persist({ entries: [] }, () => this.#snapshots.save(meta, sections, false, done));
  }

  /** Stores a snapshot from a leader. It comes in force by the `persist` with `snapshot` that follows. */
  installSnapshot(meta: SnapshotMeta, sections: readonly Uint8Array[], done: () => void): void {
    this.persist({ entries: [] }, () => this.#snapshots.save(meta, sections, true, done));
  }

  /** Removes segments that hold only what a stored snapshot covers, up to `index`. Goes on in the background. */
  dropBefore(index: LogIndex): void {
    const covered = Math.min(index, this.#snapshots.stored[0]?.index ?? 0);
    const first = this.#segments.findLastIndex((segment) => segment.startIndex <= covered);
    if (first > 0) this.#removeSegments(first);
  }

  /** Clock time when the oldest batch that is not durable yet was handed over; for the write watchdog. */
  oldestUnsyncedSince(): number | undefined {
    return this.#busySince ?? this.#queue.since;
  }

  /** Something cannot be written for lack of room. */
  get waitsForRoom(): boolean {
    return this.#guard.waits;
  }

  /** Gives up what waits for room; nothing may be persisted any more. */
  stop(): void {
    this.#guard.stop();
  }

  /** After `stop`: nothing is on its way to the disk any more. */
  get quiet(): boolean {
    const writes = Number(this.oldestUnsyncedSince() !== undefined);
    return writes + this.#removals + this.#snapshots.underWay <= this.#guard.abandoned;
  }

  /** Bytes of entries that wait for the frame under way. */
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
      'a snapshot is stored before it is put in force',
    );
    this.#lastIndex = last + entries.length;
    this.#queue.push(batch, this.#clock.now(), done);
    if (this.#queue.bytes > LOG_WAITING_BYTES_MAX)
      this.#guard.fail('write', new Error('the disk does not keep up'));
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
   * Puts a copy of the last segment in its place. A sync that failed, and ended the process before this one, may have left
   * its frame in the page cache, marked as written: it can be read, and no later sync would ever write it. Writing it
   * once more where it stands could tear what was synced long ago.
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
    run(this.#write(frame));
  }

  *#write(frame: PendingFrame): Flow {
    if (hasContent(frame)) yield* this.#append(frame);
    else yield* wait((done) => this.#clock.defer(done));
    if (this.#guard.failed) return;
    // The next frame goes to the disk before those who waited for this one are told: the disk never idles.
    this.#idle();
    for (const done of frame.dones) done();
  }

  *#append(frame: PendingFrame): Flow {
    const tail = this.#segments.at(-1);
    const goesOn =
      tail !== undefined && frame.mark === undefined && this.#offset < this.#segmentBytes;
    if (goesOn && (yield* this.#extend(segmentFile(tail.sequence), frame))) return;
    // A segment with a successor ends with its last frame, or recovery would take the rest for damage.
    if (tail !== undefined && this.#ragged) yield* this.#cut(segmentFile(tail.sequence));
    yield* this.#begin((tail?.sequence ?? 0) + 1, frame);
  }

  /** Writes the frame at the end of the last segment. @returns false when there was no room for it */
  *#extend(file: string, frame: PendingFrame): Flow<boolean> {
    const encoded = this.#encode(frame, false);
    if (yield* this.#store(file, this.#offset, encoded.bytes)) {
      this.#durable(encoded, this.#offset);
      return true;
    }
    this.#ragged = true;
    return false;
  }

  /** Writes the frame into a new segment. A mark always begins one, so that all before it can go. */
  *#begin(sequence: number, frame: PendingFrame): Flow {
    const encoded = this.#encode(frame, true);
    yield* this.#storeAnew(segmentFile(sequence), encoded.bytes);
    yield* this.#syncFolder();
    const startIndex = frame.mark?.index ?? this.#last.index;
    this.#segments = [...this.#segments, { sequence, startIndex }];
    this.#durable(encoded, 0);
    if (frame.mark !== undefined) this.#resetTo(frame.mark.index);
  }

  /** The end of the log is behind this frame. */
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
    this.#ragged = false;
  }

  /** Writes and syncs a file that holds nothing else. Without room it is made of the room set aside, or waits. */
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

  /** @returns false when there was no room. */
  *#store(file: string, offset: number, bytes: Uint8Array): Flow<boolean> {
    return yield* this.#guard.fits(`write ${file}`, (done) =>
      this.#disk.store(file, offset, bytes, done),
    );
  }

  *#syncFolder(): Flow {
    yield* this.#guard.done('sync folder', (done) => this.#disk.syncFolder(done));
  }

  *#room(): Flow {
    yield* wait((done) => this.#guard.whenRoom(done));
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
