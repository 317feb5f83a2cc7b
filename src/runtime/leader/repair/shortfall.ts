/** The retained blobs that have fewer than two reachable copies, with their totals. */
import type { NodeId, RunNumber } from '../../../core/lib/ids.ts';
import { keyOf, type CountedRef } from '../../blobs/inventory-requests.ts';

export interface ShortBlob extends CountedRef {
  /** Set if the blob lasts as long as a run that refers to it (`lastsWithRun`). */
  readonly isLasting?: true;
  readonly size: number;
  readonly files: number;
  /** The only node that has the blob. */
  readonly holder: NodeId;
  /** Other nodes that have the blob. There are some only if all holders are leaving. */
  readonly coHolders: readonly NodeId[];
  /** Whether the holder could not be queried, so there is no source to copy from. */
  readonly offline: boolean;
  /** Whether the blob is offline and all its holders are roaming, so its absence is expected. */
  readonly away: boolean;
  /** The newest run that refers to the blob, or TRIGGERS. `module` is the referring module. */
  readonly run: RunNumber;
  readonly module: number;
  /** Whether other modules also refer to the blob. */
  readonly shared: boolean;
  /** The number of the last full audit that found the blob under-replicated. */
  readonly audit: number;
  /** Nodes that failed to copy the blob. They are tried again once all others have failed too. */
  failed?: readonly NodeId[];
}

interface Total {
  blobs: number;
  files: number;
  bytes: number;
}

/**
 * The set of under-replicated blobs. It has at most one entry per blob in the state, so the
 * retention limits bound its size.
 */
export class Shortfall {
  readonly single: Total = { blobs: 0, files: 0, bytes: 0 };
  readonly offline: Total = { blobs: 0, files: 0, bytes: 0 };
  readonly away: Total = { blobs: 0, files: 0, bytes: 0 };
  readonly #blobs = new Map<string, ShortBlob>();
  readonly #byRun = new Map<RunNumber, Set<ShortBlob>>();
  readonly #countByHolder = new Map<NodeId, number>();

  get(ref: CountedRef): ShortBlob | undefined {
    return this.#blobs.get(keyOf(ref));
  }

  values(): Iterable<ShortBlob> {
    return this.#blobs.values();
  }

  ofRun(run: RunNumber): ShortBlob[] {
    return [...(this.#byRun.get(run) ?? [])];
  }

  /** How many blobs are on this node and on no other node that stays. */
  countOn(node: NodeId): number {
    return this.#countByHolder.get(node) ?? 0;
  }

  set(blob: ShortBlob): void {
    const before = this.get(blob);
    if (before !== undefined) this.#unlist(before);
    this.#blobs.set(keyOf(blob), blob);
    this.#byRun.set(blob.run, (this.#byRun.get(blob.run) ?? new Set()).add(blob));
    this.#count(blob, 1);
  }

  delete(ref: CountedRef): void {
    const blob = this.get(ref);
    if (blob === undefined) return;
    this.#blobs.delete(keyOf(blob));
    this.#unlist(blob);
  }

  #unlist(blob: ShortBlob): void {
    const ofRun = this.#byRun.get(blob.run)!;
    ofRun.delete(blob);
    if (ofRun.size === 0) this.#byRun.delete(blob.run);
    this.#count(blob, -1);
  }

  #count({ offline, away, holder, coHolders, files, size }: ShortBlob, sign: 1 | -1): void {
    const total = away ? this.away : offline ? this.offline : this.single;
    total.blobs += sign;
    total.files += sign * files;
    total.bytes += sign * size;
    if (offline) return;
    for (const node of [holder, ...coHolders]) {
      const count = this.countOn(node) + sign;
      if (count === 0) this.#countByHolder.delete(node);
      else this.#countByHolder.set(node, count);
    }
  }
}
