/**
 * The simulated blob store. Finished blobs survive every crash; partial downloads survive a kill
 * but not a power loss.
 */
import type { Cid } from '../../src/core/lib/ids.ts';
import {
  VERIFIED_MS,
  type BlobDone,
  type BlobHasher,
  type BlobStore,
  type SealState,
  type StoredBlob,
  type StoredPart,
} from '../../src/ports/blobs.ts';
import type { DiskSpace } from '../../src/ports/disk.ts';
import type { Clock } from '../../src/ports/clock.ts';
import { createHasher, sha256 } from '../kernel/sha256.ts';

const OPERATION_MS = 0.3;
/** Time in ms to sync a small blob when a caller is waiting for it to become durable. */
const SETTLE_MS = 30;
/** Time until a small blob is synced if no caller waits for it. */
const LAZY_MS = 40_000;
const BYTES_PER_MS = 1_000_000;

interface Whole {
  bytes: Uint8Array;
  readonly manifest: Uint8Array | undefined;
  usedAt: number;
  /** Whether the blob was fetched from another node. */
  readonly fetched?: boolean;
  /** Whether another program, such as a module with write access, modified the file. */
  written?: boolean;
  /**
   * Set if a bit flipped without changing the modification time. It has the node's process at that
   * moment, and the time on its clock.
   */
  rotten?: { readonly process: Clock; readonly at: number } | undefined;
  /** Whether the blob is not synced yet. */
  loose?: boolean;
  /** Whether the content must be verified before the blob is used. */
  unsealed?: boolean;
}

/** The blobs on one machine's disk. They persist across restarts of the node. */
export class BlobDisk {
  readonly whole = new Map<Cid, Whole>();
  readonly parts = new Map<Cid, Uint8Array>();
  /** Wall time in ms of the last write to each partial blob. */
  readonly partsAt = new Map<Cid, number>();
  readonly pins = new Set<Cid>();
  /**
   * Blobs whose absence the checkers excuse: a fault deleted or corrupted them, or they were
   * fetched copies that expired. A blob leaves the set when it is stored durably again.
   */
  readonly harmed = new Set<Cid>();
  /**
   * Time in ms for which a copy is kept after its last use. If a result takes longer than this to
   * commit, it may list a holder that has already deleted its copy.
   */
  sparedMs = Infinity;
  /**
   * Blobs that this node produced itself and deleted after `sparedMs`. The checkers allow that if
   * the node is listed as holding a copy for another node, but not if the blob is its own module's
   * output. A blob leaves the set when it is stored durably again.
   */
  readonly expired = new Set<Cid>();
  /** The process that last opened the store. */
  process: Clock | undefined;
  /** Time in ms for which that process may trust a file that it has hashed. */
  verifiedMs = VERIFIED_MS;
  /** Called before the node deletes a complete blob. */
  onRemoving: ((cid: Cid) => void) | undefined;
  /** Capacity in bytes. Writes beyond it fail. */
  bytesMax = Infinity;
  /** The size that the disk reports, which may differ from its real capacity. */
  bytesReported = Infinity;

  get bytes(): number {
    let sum = 0;
    for (const { bytes } of this.whole.values()) sum += bytes.byteLength;
    for (const part of this.parts.values()) sum += part.byteLength;
    return sum;
  }

  /**
   * Stores a blob directly, bypassing the port.
   * @param manifest The manifest of a file with several chunks.
   * @param usedAt Wall time in ms.
   */
  put(cid: Cid, bytes: Uint8Array, manifest?: Uint8Array, usedAt = 0): void {
    this.keep(cid, { bytes, manifest, usedAt });
  }

  /** Stores or replaces a complete blob. */
  keep(cid: Cid, whole: Whole): void {
    this.whole.set(cid, whole);
    if (whole.loose === true) return;
    this.harmed.delete(cid);
    this.expired.delete(cid);
  }

  /** Deletes a complete blob as a fault, without notifying the node. */
  lose(cid: Cid): void {
    if (this.whole.delete(cid)) this.harmed.add(cid);
  }

  powerLost(): void {
    this.parts.clear();
    // An unsynced blob keeps its name and length but loses its content, which is the worst case on
    // real file systems.
    for (const whole of this.whole.values())
      if (whole.loose === true) whole.bytes = new Uint8Array(whole.bytes.byteLength);
  }

  /** Simulates another program writing to a complete blob. */
  write(cid: Cid, offset: number): void {
    this.flip(cid, offset);
    Object.assign(this.whole.get(cid)!, { written: true, rotten: undefined });
  }

  /**
   * Whether a bit flipped so recently that the current process may still trust an earlier hash.
   * @param checkedAt The time on its clock at which it decided to use the file.
   */
  isRotRecent(cid: Cid, checkedAt: number): boolean {
    const rotten = this.whole.get(cid)?.rotten;
    if (rotten === undefined || rotten.process !== this.process) return false;
    return checkedAt - rotten.at < this.verifiedMs;
  }

  /** Flips a bit in a complete or partial blob. */
  flip(cid: Cid, offset: number): void {
    const whole = this.whole.get(cid);
    const bytes = (whole?.bytes ?? this.parts.get(cid))?.slice();
    if (bytes === undefined || offset >= bytes.byteLength) return;
    bytes[offset]! ^= 1;
    if (whole === undefined) return void this.parts.set(cid, bytes);
    whole.bytes = bytes;
    whole.rotten ??= this.process && { process: this.process, at: this.process.now() };
    this.harmed.add(cid);
  }
}

/**
 * Extends a partial blob to at least `length` bytes. The buffer doubles, because files arrive in
 * hundreds of pieces.
 */
function grown(part: Uint8Array, length: number): Uint8Array {
  if (length <= part.byteLength) return part;
  if (part.byteOffset + length <= part.buffer.byteLength)
    return new Uint8Array(part.buffer, part.byteOffset, length);
  const room = new Uint8Array(Math.max(length, 2 * part.byteLength));
  room.set(part);
  return room.subarray(0, length);
}

/** The BlobStore port of one process. Callbacks never fire after the process has died. */
export class SimBlobStore implements BlobStore {
  readonly #shelf: BlobDisk;
  readonly #clock: Clock;
  /** The unsynced blobs written by this process, with the callbacks waiting for their sync. */
  readonly #loose = new Map<Cid, BlobDone[]>();

  constructor(shelf: BlobDisk, clock: Clock) {
    this.#shelf = shelf;
    this.#clock = clock;
    shelf.process = clock;
  }

  list(): StoredBlob[] {
    for (const cid of this.#shelf.pins)
      if (!this.#shelf.whole.has(cid)) this.#shelf.pins.delete(cid);
    return Array.from(this.#shelf.whole, ([cid, { bytes, usedAt }]) => ({
      cid,
      size: bytes.byteLength,
      usedAt,
      pinned: this.#shelf.pins.has(cid),
    }));
  }

  read(cid: Cid, offset: number, length: number, done: BlobDone<Uint8Array>): void {
    this.#later(length, () => {
      const bytes = this.#shelf.whole.get(cid)?.bytes ?? this.#shelf.parts.get(cid);
      if (bytes === undefined) done(missing(cid));
      else done(undefined, bytes.slice(offset, offset + length));
    });
  }

  readPart(cid: Cid, offset: number, length: number, done: BlobDone<Uint8Array>): void {
    this.#later(length, () => {
      const bytes = this.#shelf.parts.get(cid);
      if (bytes === undefined) done(missing(cid));
      else done(undefined, bytes.slice(offset, offset + length));
    });
  }

  manifest(cid: Cid, done: BlobDone<Uint8Array>): void {
    this.#later(0, () => {
      const manifest = this.#shelf.whole.get(cid)?.manifest;
      if (manifest === undefined) done(missing(cid));
      else done(undefined, manifest);
    });
  }

  writePart(cid: Cid, offset: number, bytes: Uint8Array, done: BlobDone): void {
    this.#later(bytes.byteLength, () => {
      const before = this.#shelf.parts.get(cid) ?? new Uint8Array(0);
      const end = offset + bytes.byteLength;
      if (this.#shelf.bytes + Math.max(0, end - before.byteLength) > this.#shelf.bytesMax)
        return done(full());
      const after = grown(before, end);
      after.set(bytes, offset);
      this.#shelf.parts.set(cid, after);
      this.#shelf.partsAt.set(cid, this.#clock.wall());
      done();
    });
  }

  write(cid: Cid, bytes: Uint8Array, done: BlobDone): void {
    this.#later(bytes.byteLength, () => {
      // A durable blob stays durable when it is written again.
      const present = this.#shelf.whole.get(cid);
      if (
        present !== undefined &&
        present.loose !== true &&
        present.written !== true &&
        present.rotten === undefined &&
        present.unsealed !== true
      )
        return done();
      if (this.#shelf.bytes + bytes.byteLength > this.#shelf.bytesMax) return done(full());
      this.#shelf.keep(cid, {
        bytes: bytes.slice(),
        manifest: undefined,
        usedAt: this.#clock.wall(),
        fetched: true,
        loose: true,
      });
      this.track(cid);
      done();
    });
  }

  /** Takes responsibility for syncing a blob, if it was put on the disk without a sync. */
  track(cid: Cid): void {
    if (this.#shelf.whole.get(cid)?.loose !== true) return;
    const before = this.#loose.get(cid) ?? [];
    this.#loose.set(cid, before);
    this.#clock.setTimer(before.length > 0 ? SETTLE_MS : LAZY_MS, () => this.#settle(cid));
  }

  #settle(cid: Cid): void {
    const waiting = this.#loose.get(cid) ?? [];
    this.#loose.delete(cid);
    const whole = this.#shelf.whole.get(cid);
    if (whole !== undefined) {
      whole.loose = false;
      this.#shelf.expired.delete(cid);
    }
    for (const done of waiting) done();
  }

  sync(cid: Cid, done: BlobDone): void {
    const waiting = this.#loose.get(cid);
    if (waiting === undefined) return done();
    waiting.push(done);
    this.#clock.setTimer(SETTLE_MS, () => this.#settle(cid));
  }

  finish(cid: Cid, size: number, manifest: Uint8Array | undefined, done: BlobDone): void {
    this.#later(0, () => {
      const bytes = this.#shelf.parts.get(cid);
      if (bytes?.byteLength !== size)
        return done(
          new Error(`the part of ${cid} has ${bytes?.byteLength ?? 0} bytes, not ${size}`),
        );
      this.#shelf.parts.delete(cid);
      this.#shelf.keep(cid, { bytes, manifest, usedAt: this.#clock.wall(), fetched: true });
      done();
    });
  }

  dropPart(cid: Cid, done: BlobDone): void {
    this.#later(0, () => {
      this.#shelf.parts.delete(cid);
      done();
    });
  }

  parts(done: BlobDone<readonly StoredPart[]>): void {
    this.#later(0, () =>
      done(
        undefined,
        Array.from(this.#shelf.parts, ([cid, bytes]) => ({
          cid,
          size: bytes.byteLength,
          usedAt: this.#shelf.partsAt.get(cid) ?? 0,
        })),
      ),
    );
  }

  pin(cid: Cid, on: boolean, done: BlobDone): void {
    this.#later(0, () => {
      if (on) this.#shelf.pins.add(cid);
      else this.#shelf.pins.delete(cid);
      done();
    });
  }

  diskSpace(done: BlobDone<DiskSpace>): void {
    const { bytesReported: bytesTold, bytes } = this.#shelf;
    this.#later(0, () => done(undefined, { free: bytesTold - bytes, total: bytesTold }));
  }

  touch(cid: Cid, usedAt = this.#clock.wall()): void {
    const whole = this.#shelf.whole.get(cid);
    if (whole !== undefined) whole.usedAt = usedAt;
  }

  sealed(cid: Cid, done: (seal: SealState) => void): void {
    this.#later(0, () => {
      const whole = this.#shelf.whole.get(cid);
      if (whole?.written === true) done('broken');
      else if (whole === undefined || whole.unsealed === true) done('missing');
      else done(whole.loose === true && !this.#loose.has(cid) ? 'unsynced' : 'whole');
    });
  }

  unseal(cid: Cid, done: BlobDone): void {
    this.#later(0, () => {
      const whole = this.#shelf.whole.get(cid);
      if (whole !== undefined) Object.assign(whole, { written: false, unsealed: true });
      done();
    });
  }

  seal(cid: Cid, done: BlobDone): void {
    this.#later(0, () => {
      const whole = this.#shelf.whole.get(cid);
      if (whole?.unsealed === true && whole.written !== true) {
        whole.unsealed = whole.loose = false;
        this.#shelf.expired.delete(cid);
      }
      done();
    });
  }

  remove(cid: Cid, done: BlobDone): void {
    const removed = this.#shelf.whole.get(cid);
    this.#later(0, () => {
      // Keep the blob if it was stored again in the meantime.
      if (this.#shelf.whole.get(cid) !== removed) return done();
      if (removed !== undefined) this.#shelf.onRemoving?.(cid);
      if (removed !== undefined && this.#clock.wall() - removed.usedAt >= this.#shelf.sparedMs)
        (removed.fetched === true ? this.#shelf.harmed : this.#shelf.expired).add(cid);
      this.#shelf.whole.delete(cid);
      this.#shelf.pins.delete(cid);
      done();
    });
  }

  digest(bytes: Uint8Array, done: (digest: Uint8Array) => void): void {
    const digest = sha256(bytes);
    this.#later(bytes.byteLength, () => done(digest));
  }

  hasher(): BlobHasher {
    return createHasher();
  }

  #later(bytes: number, then: () => void): void {
    this.#clock.setTimer(OPERATION_MS + bytes / BYTES_PER_MS, then);
  }
}

function full(): Error {
  return Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
}

function missing(cid: Cid): Error {
  return Object.assign(new Error(`there is no ${cid}`), { code: 'ENOENT' });
}
