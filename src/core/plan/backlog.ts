/**
 * Predicts when a full node will have capacity, from the modules that run there and those already
 * waiting for it.
 */
import type { Requirement } from '../cell/spec/matching.ts';

type Size = Pick<Requirement, 'milliCpu' | 'memory'>;

/** Capacity that is expected to be released. */
export interface Release extends Size {
  /** Time from now until the release. */
  readonly inMs: number;
  /** The number of GPUs. `Backlog` does not count them. */
  readonly gpus?: number | undefined;
}

/**
 * Estimates the remaining time of an execution. One that is 10 s overdue is assumed to need another
 * 10 s. A module waiting for that node therefore gives up once the wait has cost about as much as
 * moving to another node, and loses at most twice the cost of moving.
 */
export function remainingMs(now: number, startedAt: number, lastsMs: number): number {
  return Math.abs(startedAt + lastsMs - now);
}

/** Returns the time until this many GPUs have been released, assuming that they are large enough. */
export function gpusReleasedMs(releases: readonly Release[], count: number): number {
  if (count <= 0) return 0;
  let released = 0;
  for (const { inMs, gpus = 0 } of releases.toSorted((a, b) => a.inMs - b.inMs)) {
    released += gpus;
    if (released >= count) return inMs;
  }
  return Infinity;
}

/**
 * The projected capacity of one node, allocated first come, first served: a module never takes
 * capacity that an earlier one is waiting for.
 */
export class Backlog {
  private readonly releases: Release[];
  /** The CPU that will be free `fromMs` ms from now. Negative if the node is overcommitted. */
  private milliCpu: number;
  private memory: number;
  private fromMs = 0;

  constructor(free: Size, releases: readonly Release[]) {
    this.milliCpu = free.milliCpu;
    this.memory = free.memory;
    this.releases = releases.toSorted((a, b) => a.inMs - b.inMs);
  }

  /**
   * Returns the time in ms until this much CPU and memory is free, after all waiting modules have
   * been served. Returns Infinity if it never will be.
   */
  waitMs({ milliCpu, memory }: Size): number {
    let freeCpu = this.milliCpu;
    let freeMemory = this.memory;
    let waitMs = this.fromMs;
    const isEnough = (): boolean => milliCpu <= freeCpu && (memory === 0 || memory <= freeMemory);
    for (const release of this.releases) {
      if (isEnough()) break;
      freeCpu += release.milliCpu;
      freeMemory += release.memory;
      waitMs = Math.max(waitMs, release.inMs);
    }
    return isEnough() ? waitMs : Infinity;
  }

  /** Records a module that starts on the node now. */
  begin({ milliCpu, memory }: Size, lastsMs: number): void {
    this.milliCpu -= milliCpu;
    this.memory -= memory;
    this.insert({ inMs: lastsMs, milliCpu, memory });
  }

  /** Records a waiting module that gets its capacity after `waitMs`. */
  queue({ milliCpu, memory }: Size, waitMs: number, lastsMs: number): void {
    while (this.releases.length > 0 && this.releases[0]!.inMs <= waitMs) {
      const release = this.releases.shift()!;
      this.milliCpu += release.milliCpu;
      this.memory += release.memory;
    }
    this.fromMs = Math.max(this.fromMs, waitMs);
    this.milliCpu -= milliCpu;
    this.memory -= memory;
    this.insert({ inMs: this.fromMs + lastsMs, milliCpu, memory });
  }

  private insert(release: Release): void {
    const after = this.releases.findIndex(({ inMs }) => inMs > release.inMs);
    this.releases.splice(after === -1 ? this.releases.length : after, 0, release);
  }
}
