/** Holds the buckets that cannot be served before a known time, earliest first. */
import { IndexedHeap, type Positioned } from '../../lib/collections/indexed-heap.ts';
import type { Bucket } from '../queues.ts';

interface Resting extends Positioned {
  readonly bucket: Bucket;
  readonly until: number;
}

export class RestingBuckets {
  readonly #byKey = new Map<string, Resting>();
  readonly #byTime = new IndexedHeap<Resting>((a, b) => a.until < b.until);

  /** The time at which the first bucket is due, or Infinity. */
  get nextAt(): number {
    return this.#byTime.peek()?.until ?? Infinity;
  }

  get(key: string): Bucket | undefined {
    return this.#byKey.get(key)?.bucket;
  }

  add(bucket: Bucket, until: number): void {
    const resting = { bucket, until, position: -1 };
    this.#byKey.set(bucket.key, resting);
    this.#byTime.push(resting);
  }

  delete(key: string): void {
    this.#byTime.remove(this.#byKey.get(key)!);
    this.#byKey.delete(key);
  }

  takeNext(): Bucket {
    const { bucket } = this.#byTime.peek()!;
    this.delete(bucket.key);
    return bucket;
  }

  clear(): void {
    for (const key of this.#byKey.keys()) this.delete(key);
  }
}
