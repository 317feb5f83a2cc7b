/**
 * Watches the free space of the shares that an execution reads, because it may also write there. A
 * command that ignores a failed write leaves a truncated file, and may still succeed.
 */
import type { SharePath } from '../../core/cell/spec/shares/share-path.ts';
import { wasDiskFull, type DiskSpace } from '../../ports/disk.ts';
import type { Timer } from '../../ports/clock.ts';
import type { NodeContext } from '../context.ts';

/** The time between two measurements of a share, which all executions have in common. */
export const SAMPLE_MS = 1000;
/** A share with less free space can fill up and be freed again within that time. */
const TIGHT_BYTES = 1024 * 1024 * 1024;
const TIGHT_SAMPLE_MS = 100;

/** A share that is `full` was so from the start. One that has `filled` had space before. */
export type Fullness = 'free' | 'full' | 'filled';

/** What one execution has seen of one share. */
interface Watch {
  readonly name: string;
  hadSpace: boolean;
  fullness: Fullness;
}

export interface SpaceWatch {
  seen(): Map<string, Fullness>;
  /** Takes the size of a file that was just replaced. The share was full if only that much is free. */
  freed(name: string, bytes: number): void;
  stop(): void;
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

  /** Starts to watch shares that have just been measured. */
  watch(names: readonly string[]): SpaceWatch {
    const watches = names.map((name): Watch => ({ name, hadSpace: false, fullness: 'free' }));
    const update = (watch: Watch, freedBytes = 0): void => {
      const latest = this.#latest.get(watch.name);
      if (latest !== undefined) record(watch, wasDiskFull(latest, freedBytes));
    };
    for (const watch of watches) {
      update(watch);
      this.#watches.add(watch);
    }
    this.#sampleLater();
    return {
      seen: () => new Map(watches.map(({ name, fullness }) => [name, fullness])),
      freed: (name, bytes) => {
        for (const watch of watches) if (watch.name === name) update(watch, bytes);
      },
      stop: () => {
        for (const watch of watches) this.#watches.delete(watch);
      },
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
          this.measured(name, space);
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
      this.measured(name, space);
    });
  }

  /** Passes a measurement to the executions that watch the share. */
  measured(name: string, space: DiskSpace | undefined): void {
    if (space === undefined) return;
    this.#latest.set(name, space);
    for (const watch of this.#watches) if (watch.name === name) record(watch, wasDiskFull(space));
  }

  #sampleLater(): void {
    const { shares } = this.#context.ports;
    if (this.#timer !== undefined || this.#watches.size === 0 || shares?.space === undefined)
      return;
    const isTight = [...this.#watches].some(
      ({ name }) => (this.freeBytes(name) ?? Infinity) < TIGHT_BYTES,
    );
    this.#timer = this.#context.after(isTight ? TIGHT_SAMPLE_MS : SAMPLE_MS, () => {
      this.#timer = undefined;
      for (const { name } of this.#watches) this.#sample(name);
      this.#sampleLater();
    });
  }
}

function record(watch: Watch, isFull: boolean): void {
  if (isFull) watch.fullness = watch.hadSpace ? 'filled' : 'full';
  else watch.hadSpace = true;
}
