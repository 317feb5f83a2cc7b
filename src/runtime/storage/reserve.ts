/**
 * Reserves disk space for the log while there is plenty. The reserve is a file of random bytes, so
 * that no file system can compress it or make it sparse. When the disk is full, the file is renamed
 * to become the next log segment and is overwritten with frames. Its blocks are never freed, so the
 * process that is filling the disk cannot take them.
 */
import type { Clock } from '../../ports/clock.ts';
import type { Disk, DiskSpace } from '../../ports/disk.ts';
import { isDiskFull } from '../../ports/disk.ts';
import type { DiskGuard } from './disk-guard.ts';
import { RESERVE_FILE, TEMPORARY_SUFFIX } from './names.ts';

/** The disk space reserved for the log on each node that stores it. */
export const LOG_RESERVE_BYTES = 16 * 1024 * 1024;
/** The maximum share of the disk reserved for the log. It matters only on small disks. */
export const LOG_RESERVE_SHARE = 0.05;
/**
 * The reserve is written and synced in pieces of this size, so that log writes never wait long
 * behind it.
 */
const PIECE_BYTES = 1024 * 1024;
/** The interval between checks for enough space to create the reserve. */
const LOOK_EVERY_MS = 5000;

export class LogReserve {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #guard: DiskGuard;
  #state: 'unknown' | 'none' | 'making' | 'ready' = 'unknown';
  #lookAt = -Infinity;

  constructor(disk: Disk, clock: Clock, guard: DiskGuard) {
    this.#disk = disk;
    this.#clock = clock;
    this.#guard = guard;
  }

  /** Whether the reserve file exists. The answer is cached after the first check. */
  get ready(): boolean {
    if (this.#state === 'unknown')
      this.#state = this.#disk.list().includes(RESERVE_FILE) ? 'ready' : 'none';
    return this.#state === 'ready';
  }

  /** Creates the reserve if it is missing and there is plenty of space. Call this periodically. */
  keep(): void {
    const now = this.#clock.now();
    if (this.ready || this.#state === 'making' || now < this.#lookAt || this.#guard.failed) return;
    this.#lookAt = now + LOOK_EVERY_MS;
    this.#state = 'making';
    this.#disk.space((error, room) => {
      const bytes = room === undefined ? 0 : reserveBytes(room);
      if (error !== undefined || room === undefined || room.free < 3 * bytes) this.#state = 'none';
      else this.#write(0, bytes);
    });
  }

  /** Renames the reserve file to `name`, ignoring errors. */
  give(name: string, done: () => void): void {
    this.#state = 'none';
    this.#lookAt = this.#clock.now() + LOOK_EVERY_MS;
    this.#disk.rename(RESERVE_FILE, name, () => done());
  }

  #write(offset: number, bytes: number): void {
    const temporary = RESERVE_FILE + TEMPORARY_SUFFIX;
    const failed = (error: Error, operation: string): void => {
      if (!isDiskFull(error)) return this.#guard.fail(`${operation} ${temporary}`, error);
      this.#disk.remove(temporary, () => (this.#state = 'none'));
    };
    if (offset >= bytes) {
      this.#disk.rename(temporary, RESERVE_FILE, (error) => {
        if (error !== undefined) return failed(error, 'rename');
        this.#disk.syncFolder(() => (this.#state = 'ready'));
      });
      return;
    }
    const piece = noise(Math.min(PIECE_BYTES, bytes - offset), offset);
    this.#disk.writeAt(temporary, offset, piece, (error) => {
      if (error !== undefined) return failed(error, 'write');
      this.#disk.sync(temporary, (unsynced) =>
        unsynced === undefined
          ? this.#write(offset + piece.length, bytes)
          : failed(unsynced, 'sync'),
      );
    });
  }
}

function reserveBytes({ total }: DiskSpace): number {
  return Math.floor(Math.min(LOG_RESERVE_BYTES, total * LOG_RESERVE_SHARE));
}

/** Returns deterministic, incompressible bytes (xorshift32). */
function noise(length: number, seed: number): Uint8Array {
  const words = new Uint32Array(Math.ceil(length / 4));
  let state = (seed + 1) | 0;
  for (let at = 0; at < words.length; at += 1) {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    words[at] = state;
  }
  return new Uint8Array(words.buffer, 0, length);
}
