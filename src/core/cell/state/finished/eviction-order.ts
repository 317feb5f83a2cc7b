/** Orders the stored specs of finished runs for eviction. Imported runs arrive in any order. */
import { SortedBlocks } from '../../../lib/collections/sorted-blocks.ts';
import type { RunNumber } from '../../../lib/ids.ts';
import { SOURCES_BYTES_MAX } from '../../spec/limits.ts';

export interface StoredSpec {
  readonly number: RunNumber;
  readonly finishedAt: number;
  readonly hasFailed: boolean;
  readonly bytes: number;
}

/** The lower run number breaks ties. */
function byEnd(a: StoredSpec, b: StoredSpec): number {
  return a.finishedAt - b.finishedAt || a.number - b.number;
}

export class EvictionOrder {
  readonly #byNumber = new Map<RunNumber, StoredSpec>();
  readonly #failed = new SortedBlocks(byEnd);
  readonly #others = new SortedBlocks(byEnd);
  #failedBytes = 0;

  /**
   * The earliest finished run. Failed runs are the ones that users rerun, so they are spared while
   * they take less than half of the budget.
   */
  get next(): RunNumber | undefined {
    const [failed, other] = [this.#failed.first, this.#others.first];
    if (failed === undefined || this.#failedBytes < SOURCES_BYTES_MAX / 2) return other?.number;
    return other === undefined || byEnd(failed, other) < 0 ? failed.number : other.number;
  }

  add(spec: StoredSpec): void {
    this.delete(spec.number);
    this.#byNumber.set(spec.number, spec);
    (spec.hasFailed ? this.#failed : this.#others).add(spec);
    if (spec.hasFailed) this.#failedBytes += spec.bytes;
  }

  delete(number: RunNumber): void {
    const spec = this.#byNumber.get(number);
    if (spec === undefined) return;
    this.#byNumber.delete(number);
    (spec.hasFailed ? this.#failed : this.#others).delete(spec);
    if (spec.hasFailed) this.#failedBytes -= spec.bytes;
  }
}
