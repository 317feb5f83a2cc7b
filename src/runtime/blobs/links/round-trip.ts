/**
 * Measures the round trip to this node's nearest peer by timing its searches for blobs. A peer may
 * be busy, so the shortest recent time counts.
 */
import type { Cid, NodeId } from '../../../core/lib/ids.ts';
import { FIND_TIMEOUT_MS, ROUND_TRIP_TTL_MS } from '../limits.ts';

export class RoundTrip {
  /** The one search that is being timed. */
  #search: { readonly peer: NodeId; readonly cid: Cid; readonly at: number } | undefined;
  #ms = 0;
  #measuredAt = -Infinity;

  /** The round trip, to a tenth of a millisecond; 0 until measured. */
  get ms(): number {
    return this.#ms;
  }

  asked(peer: NodeId, cid: Cid, now: number): void {
    if (this.#search === undefined || now - this.#search.at > FIND_TIMEOUT_MS)
      this.#search = { peer, cid, at: now };
  }

  answered(peer: NodeId, cid: Cid, now: number): void {
    if (this.#search?.peer !== peer || this.#search.cid !== cid) return;
    const ms = Math.max(1, Math.round((now - this.#search.at) * 10)) / 10;
    this.#search = undefined;
    if (ms > this.#ms && now - this.#measuredAt < ROUND_TRIP_TTL_MS) return;
    this.#ms = ms;
    this.#measuredAt = now;
  }
}
