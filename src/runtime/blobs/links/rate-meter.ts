/**
 * Estimates the capacity of one direction of this node's link from its transfers. A transfer is only
 * as fast as its slower end, so the estimate is the best rate that was reached with any peer.
 */
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { trimOldest } from '../../../core/lib/collections/trim-oldest.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import {
  RATE_CONFIRMED_MS,
  RATE_PEERS_MAX,
  RATE_RECEIPTS_MAX,
  RATE_SAMPLE_BYTES,
  RATE_SAMPLE_MS,
  RATE_WEIGHT_MIN,
} from '../limits.ts';

/** An amount of file data that has just arrived, and the time that it took. */
export interface Receipt {
  readonly bytes: number;
  readonly ms: number;
}

interface Sample {
  bytes: number;
  /** The bytes that the link carried for all peers in the same time. */
  linkBytes: number;
  ms: number;
}

export interface PeerRate {
  readonly bytesPerSecond: number;
  /** The rate of the whole link while this peer was using it. */
  readonly linkBytesPerSecond: number;
  readonly measuredAt: number;
}

export class RateMeter {
  readonly #samples = new Map<NodeId, Sample>();
  readonly #rates = new Map<NodeId, PeerRate>();
  readonly #recent: (Receipt & { readonly peer: NodeId; readonly at: number })[] = [];
  #bytesPerSecond = 0;
  /** The capacity at the last call of `onChange`. */
  #announced = 0;
  /** Called when the capacity has doubled or halved. */
  onChange: (() => void) | undefined;

  /** The capacity of the link; 0 until measured. */
  get bytesPerSecond(): number {
    return this.#bytesPerSecond;
  }

  of(peer: NodeId): PeerRate | undefined {
    return this.#rates.get(peer);
  }

  record(peer: NodeId, { bytes, ms }: Receipt, now: number): void {
    const sample = getOrCreate(this.#samples, peer, () => ({ bytes: 0, linkBytes: 0, ms: 0 }));
    sample.bytes += bytes;
    sample.linkBytes += bytes + this.#bytesOfOthers(peer, ms, now);
    sample.ms += ms;
    this.#recent.push({ peer, bytes, ms, at: now });
    if (this.#recent.length > RATE_RECEIPTS_MAX) this.#recent.shift();
    if (sample.bytes >= RATE_SAMPLE_BYTES || sample.ms >= RATE_SAMPLE_MS) {
      this.#samples.delete(peer);
      this.#update(peer, sample, now);
    }
    trimOldest(this.#samples, RATE_PEERS_MAX);
  }

  /** Returns how much the link has carried for other peers in the last `ms`. */
  #bytesOfOthers(peer: NodeId, ms: number, now: number): number {
    return this.#recent
      .filter((other) => other.peer !== peer && other.at > now - ms)
      .reduce((sum, other) => sum + other.bytes * Math.min(1, ms / other.ms), 0);
  }

  #update(peer: NodeId, sample: Sample, now: number): void {
    const before = this.#rates.get(peer);
    const weight = Math.min(1, Math.max(RATE_WEIGHT_MIN, sample.ms / RATE_SAMPLE_MS));
    const average = (bytes: number, earlier: number | undefined): number => {
      const latest = (bytes / sample.ms) * 1000;
      return earlier === undefined ? latest : earlier + (latest - earlier) * weight;
    };
    const rate = {
      bytesPerSecond: average(sample.bytes, before?.bytesPerSecond),
      linkBytesPerSecond: average(sample.linkBytes, before?.linkBytesPerSecond),
      measuredAt: now,
    };
    // The link that has slowed down may be this node's, so older rates no longer prove anything.
    if (before !== undefined && rate.linkBytesPerSecond < before.bytesPerSecond / 2)
      for (const [other, { measuredAt }] of this.#rates)
        if (now - measuredAt > RATE_CONFIRMED_MS) this.#rates.delete(other);
    this.#rates.delete(peer);
    this.#rates.set(peer, rate);
    trimOldest(this.#rates, RATE_PEERS_MAX);
    const rates = Array.from(this.#rates.values(), (each) => each.linkBytesPerSecond);
    this.#bytesPerSecond = Math.round(Math.max(...rates));
    if (this.#bytesPerSecond <= 2 * this.#announced && this.#announced <= 2 * this.#bytesPerSecond)
      return;
    this.#announced = this.#bytesPerSecond;
    this.onChange?.();
  }
}
