/**
 * The simulated Disk port. Operations complete after random delays. A completed write is in the
 * page cache and becomes durable only with a later sync. Each process gets its own SimDisk: after
 * `crash` its callbacks never fire, and `reopen` gives the next process the surviving data.
 */
import type { Clock } from '../../src/ports/clock.ts';
import { storeInSteps, type Disk, type DiskDone, type DiskSpace } from '../../src/ports/disk.ts';
import type { Random } from '../../src/ports/random.ts';
import { naturalLog } from '../kernel/logarithm.ts';
import { Platter, type CrashReport, type FileChange } from './disk-image.ts';

/** A healthy operation takes at most this many times the mean. */
const DELAY_MEANS_MAX = 10;
/** A write only fills the page cache, so it takes this fraction of the time of a sync. */
const WRITE_SHARE = 0.1;

export interface DiskOperation {
  readonly type: 'write' | 'truncate' | 'sync' | 'rename' | 'remove' | 'syncFolder';
  /** The file name, or '' for syncFolder. */
  readonly name: string;
  /** Number of bytes to write; 0 for other operations. */
  readonly bytes: number;
  /** Number of bytes by which the file grows. Overwriting existing bytes needs no disk space. */
  readonly grows: number;
}

/** The size reported by default. It is small so that the node's disk reserve is small too. */
const AMPLE: DiskSpace = { free: 1024 * 1024, total: 1024 * 1024 };

/**
 * A fault in one disk operation:
 * - `error`: the operation fails. A failed write may be partly applied. A failed sync discards its
 *   changes, as Linux does, although the page cache still shows them.
 * - `stall`: the operation never completes.
 * - `delay`: the operation takes `delayMs` longer.
 */
export type DiskFault =
  | { readonly type: 'error'; readonly error: Error }
  | { readonly type: 'stall' }
  | { readonly type: 'delay'; readonly delayMs: number };

export interface SimDiskInit {
  readonly clock: Clock;
  readonly random: Random;
  /** Mean time of a sync, in ms. @default 0.2 */
  readonly meanMs?: number;
  /** Called before each operation to inject a fault (disk full, fsync error, stall). */
  readonly fault?: (operation: DiskOperation) => DiskFault | undefined;
  /**
   * Returns the disk space to report.
   * @default plenty
   */
  readonly room?: () => DiskSpace | undefined;
}

export interface CrashOptions {
  /**
   * With `power` the page cache is lost. With `process` it survives but is still not durable.
   * @default 'power'
   */
  readonly kind?: 'power' | 'process';
  /**
   * Probability that a file's unsynced changes partly survive (prefix, sectors, garbage) instead of
   * all being lost.
   * @default 0.5
   */
  readonly tornChance?: number;
}

interface Pending {
  readonly operation: DiskOperation;
  /** The change made by a write or truncate. */
  readonly change?: FileChange;
  /** Called when the operation starts. */
  readonly begin?: () => void;
  /** Called when the operation completes, to apply its effect. */
  readonly apply: () => void;
  readonly failed?: () => void;
}

export class SimDisk implements Disk {
  readonly #init: SimDiskInit;
  readonly #platter: Platter;
  readonly #pending = new Set<Pending>();
  #alive = true;

  constructor(init: SimDiskInit, platter: Platter = new Platter()) {
    this.#init = init;
    this.#platter = platter;
  }

  list(): string[] {
    return this.#platter.list();
  }

  read(name: string): Uint8Array {
    return this.#platter.read(name);
  }

  writeAt(name: string, offset: number, bytes: Uint8Array, done: DiskDone): void {
    const grows = Math.max(0, offset + bytes.length - this.#platter.lengthOf(name));
    this.#change(
      { type: 'write', name, bytes: bytes.length, grows },
      { type: 'write', offset, bytes: bytes.slice() },
      done,
    );
  }

  truncate(name: string, length: number, done: DiskDone): void {
    this.#change(
      { type: 'truncate', name, bytes: 0, grows: 0 },
      { type: 'truncate', length },
      done,
    );
  }

  sync(name: string, done: DiskDone): void {
    let end: ((keep: boolean) => void) | undefined;
    const begin = (): void => {
      end = this.#platter.beginSync(name);
    };
    this.#run(
      {
        operation: { type: 'sync', name, bytes: 0, grows: 0 },
        begin,
        apply: () => end?.(true),
        failed: () => end?.(false),
      },
      done,
    );
  }

  store(name: string, offset: number, bytes: Uint8Array, done: DiskDone): void {
    storeInSteps(this, name, offset, bytes, done);
  }

  rename(from: string, to: string, done: DiskDone): void {
    this.#run(
      {
        operation: { type: 'rename', name: from, bytes: 0, grows: 0 },
        apply: () => this.#platter.rename(from, to),
      },
      done,
    );
  }

  remove(name: string, done: DiskDone): void {
    this.#run(
      {
        operation: { type: 'remove', name, bytes: 0, grows: 0 },
        apply: () => this.#platter.remove(name),
      },
      done,
    );
  }

  syncFolder(done: DiskDone): void {
    let end: (() => void) | undefined;
    const begin = (): void => {
      end = this.#platter.beginFolderSync();
    };
    this.#run(
      {
        operation: { type: 'syncFolder', name: '', bytes: 0, grows: 0 },
        begin,
        apply: () => end?.(),
      },
      done,
    );
  }

  space(done: (error?: Error, room?: DiskSpace) => void): void {
    this.#init.clock.setTimer(0, () => {
      if (this.#alive) done(undefined, this.#init.room?.() ?? AMPLE);
    });
  }

  /**
   * Crashes the process: no more callbacks fire. Operations in progress may or may not take effect.
   */
  crash(options: CrashOptions = {}): CrashReport {
    const { random } = this.#init;
    this.#alive = false;
    for (const { operation, change, begin, apply } of this.#pending) {
      if (begin !== undefined || random.float() < 0.5) continue;
      if (change === undefined) attempt(apply);
      else this.#platter.change(operation.name, partOf(change, options.kind, random));
    }
    this.#pending.clear();
    if (options.kind === 'process') return { kept: 0, torn: 0, lost: 0 };
    return this.#platter.losePower(random, options.tornChance ?? 0.5);
  }

  /** Opens the same disk for the next process, after `crash`. */
  reopen(init: SimDiskInit): SimDisk {
    if (this.#alive) throw new Error('cannot reopen a disk that has not crashed');
    return new SimDisk(init, this.#platter);
  }

  /**
   * Returns the currently durable files. The map is cached until `syncedVersion` increases and must
   * not be modified.
   */
  syncedImage(): ReadonlyMap<string, Uint8Array> {
    return this.#platter.image();
  }

  /** The underlying disk contents, for readers that follow a growing file without copying it. */
  get platter(): Platter {
    return this.#platter;
  }

  get syncedVersion(): number {
    return this.#platter.version;
  }

  /** Number of operations in progress. */
  get pending(): number {
    return this.#pending.size;
  }

  flipBit(name: string, offset: number, bit: number): void {
    this.#platter.flipBit(name, offset, bit);
  }

  #change(operation: DiskOperation, change: FileChange, done: DiskDone): void {
    // A failed write may be partly applied.
    const failed = (): void =>
      void attempt(() =>
        this.#platter.change(operation.name, partOf(change, 'process', this.#init.random)),
      );
    this.#run(
      {
        operation,
        change,
        apply: () => this.#platter.change(operation.name, change),
        ...(change.type === 'write' ? { failed } : {}),
      },
      done,
    );
  }

  #run(pending: Pending, done: DiskDone): void {
    if (!this.#alive) return;
    const { clock, fault } = this.#init;
    const { operation, begin, apply, failed } = pending;
    const verdict = fault?.(operation);
    this.#pending.add(pending);
    const refused = attempt(begin);
    if (verdict?.type === 'stall') return;
    const extra = verdict?.type === 'delay' ? verdict.delayMs : 0;
    clock.setTimer(this.#delay(operation) + extra, () => {
      if (!this.#alive) return;
      this.#pending.delete(pending);
      const error = verdict?.type === 'error' ? verdict.error : refused;
      if (error === undefined) done(attempt(apply));
      else {
        failed?.();
        done(error);
      }
    });
  }

  #delay({ type }: DiskOperation): number {
    const mean =
      (this.#init.meanMs ?? 0.2) * (type === 'sync' || type === 'syncFolder' ? 1 : WRITE_SHARE);
    return Math.min(-mean * naturalLog(1 - this.#init.random.float()), mean * DELAY_MEANS_MAX);
  }
}

/** Wraps a synced image so that `recoverLog` can read it. */
export function imageReader(image: ReadonlyMap<string, Uint8Array>): Pick<Disk, 'list' | 'read'> {
  return {
    list: () => [...image.keys()].sort(),
    read: (name) => {
      const bytes = image.get(name);
      if (bytes === undefined) throw new Error(`ENOENT: no such file: ${name}`);
      return bytes;
    },
  };
}

/**
 * Returns the part of a write that took effect before the process was killed. For a power loss it
 * returns the whole write, because `losePower` tears unsynced writes itself.
 */
function partOf(change: FileChange, kind: CrashOptions['kind'], random: Random): FileChange {
  if (change.type !== 'write' || kind !== 'process' || random.float() < 0.5) return change;
  return {
    ...change,
    bytes: change.bytes.subarray(0, Math.floor(random.float() * change.bytes.length)),
  };
}

function attempt(action: (() => void) | undefined): Error | undefined {
  try {
    action?.();
    return undefined;
  } catch (error) {
    return error as Error;
  }
}
