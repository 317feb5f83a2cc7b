/**
 * Tracks when a disk that modules write to was last nearly full, and when it was really full. It is
 * sampled while any module runs, because the files that filled it may be gone by the time an
 * affected module exits.
 */
import { statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { systemErrorName } from '../../core/lib/system-error.ts';
import { tryOr } from '../../errors.ts';
import {
  exceededQuotaText,
  FULL_DISK_BYTES,
  fullWorkDiskText,
  isDiskLow,
  wasDiskFull,
  type DiskSpace,
} from '../../ports/disk.ts';
import { diskSpaceFromStatfs, testWrite } from '../../io/disk/disk-space.ts';
import { PROGRESS_READ_MS } from '../shared/limits.ts';

/** How many samples of the working disk show how far its free space moves. */
const SAMPLES_MAX = 64;
/** An idle node takes no samples, so its last ones may describe a disk that was cleaned long ago. */
const SAMPLE_AGE_MS_MAX = 60_000;
/** A disk with less free space can fill up and be freed again between two ordinary samples. */
const TIGHT_BYTES = 4 * 1024 ** 3;
/** The time between two samples of such a disk, while a module with outputs runs. */
const TIGHT_SAMPLE_MS = 20;
/** Test writes take about one part in this many of the supervisor's time, or of a module's. */
const TEST_WRITE_REST_FACTOR = 100;

/** The ways to measure a disk. Both throw system errors. */
export interface DiskGauge {
  space(folder: string): DiskSpace;
  testWrite(folder: string): void;
}

const realGauge: DiskGauge = {
  space: (folder) => diskSpaceFromStatfs(statfsSync(folder)),
  testWrite: (folder) => testWrite(join(folder, 'test-write')),
};

export class DiskPressure {
  readonly #gauge: DiskGauge;
  readonly #samples: (DiskSpace & { readonly at: number })[] = [];
  readonly #folder: string;
  #short = { at: -Infinity, text: '' };
  #full = { at: -Infinity, text: '' };
  #testWrittenAt = -Infinity;
  /** The shortest time that a test write has taken. */
  #testWriteMs = Infinity;
  /** The number of running modules whose files depend on the result. */
  #watchers = 0;
  #tightTimer: NodeJS.Timeout | undefined;

  /**
   * @param folder The directory in which modules run. The system's temporary directory is checked
   * too, but only for being nearly full.
   */
  constructor(folder: string, gauge = realGauge) {
    this.#gauge = gauge;
    this.#folder = folder;
  }

  sample(): void {
    const room = this.#measure();
    if (room !== undefined) {
      this.#samples.push({ ...room, at: performance.now() });
      if (this.#samples.length > SAMPLES_MAX) this.#samples.shift();
      if (this.#watchers > 0) this.#lookCloser(room);
      if (isDiskLow(room)) return this.#noteShort(fullWorkDiskText(this.#folder, room));
    }
    const temporary = tryOr(() => this.#gauge.space(tmpdir()), undefined);
    if (temporary !== undefined && isDiskLow(temporary))
      this.#noteShort(fullWorkDiskText(`the temporary directory ${tmpdir()}`, temporary));
  }

  /** Measures more closely, until the returned function is called. */
  watch(): () => void {
    if (this.#watchers++ === 0) this.#setTight((this.#measure()?.free ?? Infinity) < TIGHT_BYTES);
    return () => {
      if (--this.#watchers === 0) this.#setTight(false);
    };
  }

  /** Records that a write to the working disk has just failed for lack of space. */
  noteFull(text: string): void {
    this.#full = this.#short = { at: performance.now(), text };
  }

  /**
   * Describes the shortage if a disk was nearly full at any sample after `since`, or returns ''.
   * @param since A time from `performance.now`.
   */
  shortageSince(since: number): string {
    this.sample();
    if (this.#short.at < since) this.#testWrite();
    return this.#short.at >= since ? this.#short.text : '';
  }

  /**
   * Like `shortageSince`, but only if writes to the working disk must have failed.
   * @param freedBytes The size of the files that the module has deleted, probably as its last act.
   */
  fullSince(since: number, freedBytes = 0): string {
    const room = this.#measure(freedBytes);
    if (room !== undefined) this.#lookCloser(room, since);
    return this.#full.at >= since ? this.#full.text : '';
  }

  /**
   * Describes a shortage that may have come and gone between two samples, or returns ''. This is a
   * guess: the free space has recently moved by more than was left.
   */
  suspectedShortage(): string {
    const recent = this.#samples.filter(({ at }) => performance.now() - at <= SAMPLE_AGE_MS_MAX);
    const sorted = recent.toSorted((a, b) => a.free - b.free);
    const [least] = sorted;
    if (least === undefined || sorted.at(-1)!.free - least.free <= least.free) return '';
    return fullWorkDiskText(this.#folder, least);
  }

  /** Returns undefined if the directory was deleted, which `SupervisorDirectory` reports. */
  #measure(freedBytes = 0): DiskSpace | undefined {
    const room = tryOr(() => this.#gauge.space(this.#folder), undefined);
    if (room === undefined) return undefined;
    if (wasDiskFull(room)) this.noteFull(fullWorkDiskText(this.#folder, room));
    else if (wasDiskFull(room, freedBytes))
      this.noteFull(fullWorkDiskText(this.#folder, { ...room, free: 0 }));
    return room;
  }

  /** @param since When the module that has asked began. One that has run long gets a test of its own. */
  #lookCloser(room: DiskSpace, since = Infinity): void {
    this.#setTight(this.#watchers > 0 && room.free < TIGHT_BYTES);
    // On a nearly full disk, the test itself could take the space that a module needs.
    if (room.free > 4 * FULL_DISK_BYTES) this.#testWrite(since);
  }

  #setTight(isTight: boolean): void {
    if (isTight) {
      this.#tightTimer ??= setInterval(() => this.#measure(), TIGHT_SAMPLE_MS).unref();
      return;
    }
    clearInterval(this.#tightTimer);
    this.#tightTimer = undefined;
  }

  #testWrite(since = Infinity): void {
    const startedAt = performance.now();
    const restMs = Math.min(TEST_WRITE_REST_FACTOR * this.#testWriteMs, PROGRESS_READ_MS / 2);
    if (startedAt - Math.min(since, this.#testWrittenAt) < restMs) return;
    try {
      this.#gauge.testWrite(this.#folder);
      this.#testWriteMs = Math.min(this.#testWriteMs, performance.now() - startedAt);
      this.#testWrittenAt = startedAt;
    } catch (error) {
      const name = systemErrorName(error);
      if (name === 'EDQUOT') this.noteFull(exceededQuotaText(this.#folder));
      if (name === 'ENOSPC') this.noteFull(fullWorkDiskText(this.#folder, { free: 0, total: 0 }));
    }
  }

  #noteShort(text: string): void {
    this.#short = { at: performance.now(), text };
  }
}
