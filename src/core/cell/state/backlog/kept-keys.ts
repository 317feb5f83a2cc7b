/** The request keys that triggers with `keep-keys` remember for longer than `state.requests` does. */
import { KEPT_KEYS_MAX } from '../../../../records/automation/trigger-limits.ts';
import { SortedBlocks } from '../../../lib/collections/sorted-blocks.ts';
import { Hasher } from '../../../lib/hash.ts';
import type { LogIndex } from '../../../lib/ids.ts';
import type { Origin } from '../lineage/lineage-state.ts';

/** A key with the origin of the run that answered it. */
export interface KeptKey extends Origin {
  readonly digest: string;
  /** The log time at which the key is forgotten. */
  readonly until: number;
  /** The entry that added it here. A merge sends only the keys that are newer than the split. */
  readonly addedAt: LogIndex;
}

export function keyDigestOf(requestKey: string): string {
  return new Hasher().text(requestKey).hex();
}

export class KeptKeys {
  /** The keys in the order in which they expire. Each block is a page of the snapshot. */
  readonly all = new SortedBlocks<KeptKey>(
    (a, b) => a.until - b.until || (a.digest < b.digest ? -1 : Number(a.digest > b.digest)),
  );
  readonly #byDigest = new Map<string, KeptKey>();
  readonly #sizeMax: number;

  constructor(sizeMax = KEPT_KEYS_MAX) {
    this.#sizeMax = sizeMax;
  }

  /** @param now The log time. */
  get(requestKey: string, now: number): KeptKey | undefined {
    const key = this.all.size === 0 ? undefined : this.#byDigest.get(keyDigestOf(requestKey));
    return key !== undefined && key.until > now ? key : undefined;
  }

  /** Of two entries for a key, the later one stays. At the limit, the key that expires first goes. */
  add(key: KeptKey): void {
    const known = this.#byDigest.get(key.digest);
    if (known !== undefined && known.until >= key.until) return;
    if (known !== undefined) this.#delete(known);
    this.all.add(key);
    this.#byDigest.set(key.digest, key);
    if (this.all.size > this.#sizeMax) this.#delete(this.all.first!);
  }

  /** Appends a page of a snapshot. */
  addPage(keys: KeptKey[]): void {
    this.all.appendBlock(keys);
    for (const key of keys) this.#byDigest.set(key.digest, key);
  }

  /** Frees the memory of some keys that have expired. */
  expire(now: number, countMax: number): void {
    for (let count = 0; count < countMax && (this.all.first?.until ?? Infinity) <= now; count++)
      this.#delete(this.all.first!);
  }

  #delete(key: KeptKey): void {
    this.all.delete(key);
    this.#byDigest.delete(key.digest);
  }
}
