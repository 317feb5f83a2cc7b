/**
 * A write-ahead log for small blobs. One sync of the journal makes a whole group durable, where
 * their own files would need one sync each and one for their directory. The journal is divided into
 * segments, each of which is deleted once the files of its blobs are synced.
 *
 * A record is the blob's digest, its length (32 bits, big-endian) and its content. A record whose
 * content does not match its digest is torn or erased, and is skipped.
 */
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { open, rm, type FileHandle } from 'node:fs/promises';
import path from 'node:path';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import type { Cid } from '../../core/lib/ids.ts';
import { cidOf, DIGEST_BYTES, readCid } from '../../protocol/blobs/cid.ts';
import { syncDirectory, syncNow } from './file-operations.ts';

const HEAD_BYTES = DIGEST_BYTES + 4;
/** A segment is closed when it reaches either limit. */
const SEGMENT_BYTES_MAX = 32 * 1024 * 1024;
export const SEGMENT_BLOBS_MAX = 4096;
/** The journal accepts nothing while it has this many closed segments. */
const SEGMENTS_MAX = 3;

export interface JournalRecord {
  readonly cid: Cid;
  readonly bytes: Uint8Array;
}

interface Segment {
  readonly file: string;
  size: number;
  /** The offsets of each blob's records. */
  readonly offsets: Map<Cid, number[]>;
  /** The blobs whose own files are not synced yet. */
  readonly pending: Set<Cid>;
}

interface OpenSegment {
  readonly segment: Segment;
  readonly handle: FileHandle;
}

export class BlobJournal {
  readonly #folder: string;
  readonly #segments = new Set<Segment>();
  #current: OpenSegment | undefined;
  #nextNumber = 0;
  /** The last of the journal's disk operations, which run one at a time. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(folder: string) {
    this.#folder = folder;
  }

  get isFull(): boolean {
    return this.#segments.size >= SEGMENTS_MAX && this.#current === undefined;
  }

  /**
   * Passes on the records that an earlier process left. Each is kept until it is released.
   * @param restore Recreates the blob's file if necessary.
   */
  replay(restore: (record: JournalRecord) => void): void {
    const names = fs.readdirSync(this.#folder).filter((name) => /^\d+$/.test(name));
    for (const name of names) {
      this.#nextNumber = Math.max(this.#nextNumber, Number(name) + 1);
      const segment = this.#add(name);
      for (const { offset, ...record } of recordsOf(fs.readFileSync(segment.file))) {
        getOrCreate(segment.offsets, record.cid, () => []).push(offset);
        segment.pending.add(record.cid);
        restore(record);
      }
      // The earlier process may have been killed between a write and its sync.
      syncNow(segment.file);
    }
    if (names.length > 0) syncNow(this.#folder);
    this.release([]);
  }

  /** Appends blobs, and resolves once they are durable. */
  append(records: readonly JournalRecord[]): Promise<void> {
    return this.#inTurn(async () => {
      try {
        await this.#append(records);
      } catch (error) {
        // Nothing may follow a record that could be incomplete.
        await this.#closeCurrent();
        this.release([]);
        throw error;
      }
    });
  }

  async #append(records: readonly JournalRecord[]): Promise<void> {
    const { segment, handle } = (this.#current ??= await this.#open());
    const start = segment.size;
    const parts = records.flatMap(({ cid, bytes }) => {
      const head = Buffer.allocUnsafe(HEAD_BYTES);
      head.set(readCid(cid)!.digest);
      head.writeUInt32BE(bytes.byteLength, DIGEST_BYTES);
      getOrCreate(segment.offsets, cid, () => []).push(segment.size);
      segment.size += HEAD_BYTES + bytes.byteLength;
      return [head, bytes];
    });
    const { bytesWritten } = await handle.writev(parts, start);
    if (bytesWritten !== segment.size - start) throw new Error('a journal write was cut short');
    // The name of a new segment has to be durable too, and its directory may be new as well.
    const folders = start === 0 ? [this.#folder, path.dirname(this.#folder)] : [];
    await Promise.all([handle.datasync(), ...folders.map(syncDirectory)]);
    if (fs.fstatSync(handle.fd).nlink === 0) throw new Error('the journal was deleted');
    for (const { cid } of records) segment.pending.add(cid);
    if (segment.size >= SEGMENT_BYTES_MAX || segment.offsets.size >= SEGMENT_BLOBS_MAX)
      await this.#closeCurrent();
  }

  /** Yields the blobs that keep a closed segment from being deleted. */
  *overdue(): Generator<Cid> {
    for (const segment of this.#segments)
      if (segment !== this.#current?.segment) yield* segment.pending;
  }

  /** Notes that the files of these blobs are durable, and deletes the segments that are unused. */
  release(cids: readonly Cid[]): void {
    void this.#inTurn(async () => {
      for (const segment of this.#segments) {
        for (const cid of cids) segment.pending.delete(cid);
        if (segment.pending.size > 0) continue;
        if (segment === this.#current?.segment) await this.#closeCurrent();
        this.#segments.delete(segment);
        // A segment that cannot be deleted is harmless, and the next start tries again.
        await rm(segment.file, { force: true }).catch(() => undefined);
      }
    });
  }

  /** Invalidates the records of a blob that is being removed, so that no replay brings it back. */
  erase(cid: Cid): Promise<void> {
    const erased = this.#inTurn(async () => {
      for (const { file, offsets } of this.#segments) {
        // If this fails, the worst outcome is a blob that has to be removed again.
        for (const offset of offsets.get(cid) ?? []) await eraseAt(file, offset).catch(() => {});
        offsets.delete(cid);
      }
    });
    this.release([cid]);
    return erased;
  }

  close(): void {
    void this.#inTurn(() => this.#closeCurrent());
  }

  #add(name: string): Segment {
    const file = path.join(this.#folder, name);
    const segment: Segment = { file, size: 0, offsets: new Map(), pending: new Set() };
    this.#segments.add(segment);
    return segment;
  }

  async #open(): Promise<OpenSegment> {
    const name = String(this.#nextNumber++);
    const handle = await open(path.join(this.#folder, name), 'wx', 0o600);
    return { segment: this.#add(name), handle };
  }

  async #closeCurrent(): Promise<void> {
    const current = this.#current;
    this.#current = undefined;
    await current?.handle.close().catch(() => undefined);
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const result = this.#last.then(work);
    this.#last = result.catch(() => undefined);
    return result;
  }
}

function* recordsOf(segment: Buffer): Generator<JournalRecord & { readonly offset: number }> {
  for (let offset = 0, end = 0; offset + HEAD_BYTES <= segment.length; offset = end) {
    end = offset + HEAD_BYTES + segment.readUInt32BE(offset + DIGEST_BYTES);
    if (end > segment.length) return;
    const digest = segment.subarray(offset, offset + DIGEST_BYTES);
    const bytes = segment.subarray(offset + HEAD_BYTES, end);
    if (digest.equals(hash('sha256', bytes, 'buffer')))
      yield { cid: cidOf('raw', digest), bytes, offset };
  }
}

async function eraseAt(file: string, offset: number): Promise<void> {
  const handle = await open(file, 'r+');
  try {
    await handle.write(new Uint8Array(DIGEST_BYTES), 0, DIGEST_BYTES, offset);
  } finally {
    await handle.close();
  }
}
