/**
 * Watches the free space of the shares that an execution reads, because it may also write there. A
 * command that ignores a failed write leaves a truncated file, which Skein can only warn about.
 */
import type { SharePath } from '../../core/cell/spec/shares/share-path.ts';
import { wasDiskFull, type DiskSpace } from '../../ports/disk.ts';
import type { Timer } from '../../ports/clock.ts';
import type { NodeContext } from '../context.ts';

/** The time between two measurements of a share, which all executions have in common. */
const SAMPLE_MS = 1000;

/** What one execution has seen of one share. */
interface Watch {
  readonly name: string;
  /** Whether the share had space at some time, so that it has filled up if it is full now. */
  hadSpace: boolean;
  wasFull: boolean;
  hasFilledUp: boolean;
}

/** What is known about the writes of an execution that has ended. */
export interface ShareWrites {
  /** The share to which it is known to write. One that is always full is probably read-only. */
  readonly share: string | undefined;
  /** The size of a file that it has replaced there, which has freed as much. */
  readonly replacedBytes: number;
}

export class ShareSpace {
  readonly #context: NodeContext;
  readonly #watches = new Set<Watch>();
  /** The shares that have yet to answer the last periodic request. */
  readonly #asked = new Set<string>();
  readonly #latest = new Map<string, DiskSpace>();
  #timer: Timer | undefined;

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** Starts to watch. The returned function stops it, and returns the shares that were full. */
  watch(names: readonly string[]): (writes?: ShareWrites) => string[] {
    const watches = [...new Set(names)].map((name): Watch => {
      const latest = this.#latest.get(name);
      return {
        name,
        hadSpace: latest !== undefined && !wasDiskFull(latest),
        wasFull: false,
        hasFilledUp: false,
      };
    });
    for (const watch of watches) this.#watches.add(watch);
    for (const { name } of watches) if (!this.#latest.has(name)) this.#sample(name);
    this.#sampleLater();
    return (writes) => {
      for (const watch of watches) this.#watches.delete(watch);
      return watches.filter((watch) => this.#hasMetFullShare(watch, writes)).map((w) => w.name);
    };
  }

  /** The free space of a share at its latest measurement. */
  freeBytes(name: string): number | undefined {
    return this.#latest.get(name)?.free;
  }

  /**
   * Measures these shares now. A share answers in order, so a later request follows the result.
   * @param written See `Shares.space`.
   */
  measure(names: readonly string[], done?: () => void, written?: SharePath): void {
    const { shares } = this.#context.ports;
    const left = new Set(shares?.space === undefined ? [] : names);
    if (left.size === 0) done?.();
    for (const name of left)
      shares!.space!(
        name,
        (space) => {
          this.#measured(name, space);
          if (left.delete(name) && left.size === 0) done?.();
        },
        written?.name === name ? written.path : undefined,
      );
  }

  #sample(name: string): void {
    if (this.#asked.has(name)) return;
    this.#asked.add(name);
    this.#context.ports.shares?.space?.(name, (space) => {
      this.#asked.delete(name);
      this.#measured(name, space);
    });
  }

  #measured(name: string, space: DiskSpace | undefined): void {
    if (space === undefined) return;
    this.#latest.set(name, space);
    for (const watch of this.#watches) {
      if (watch.name !== name) continue;
      if (!wasDiskFull(space)) watch.hadSpace = true;
      else Object.assign(watch, { wasFull: true, hasFilledUp: watch.hadSpace });
    }
  }

  #hasMetFullShare(
    { name, hasFilledUp, wasFull }: Watch,
    writes: ShareWrites | undefined,
  ): boolean {
    if (writes?.share !== name) return hasFilledUp;
    const latest = this.#latest.get(name);
    return wasFull || (latest !== undefined && wasDiskFull(latest, writes.replacedBytes));
  }

  #sampleLater(): void {
    const { shares } = this.#context.ports;
    if (this.#timer !== undefined || this.#watches.size === 0 || shares?.space === undefined)
      return;
    this.#timer = this.#context.after(SAMPLE_MS, () => {
      this.#timer = undefined;
      for (const { name } of this.#watches) this.#sample(name);
      this.#sampleLater();
    });
  }
}
