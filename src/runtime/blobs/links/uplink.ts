/**
 * Shares this node's uplink between its peers. A response yields to more urgent ones for other
 * peers, unless those peers are too slow to fill the link.
 */
import type { NodeId } from '../../../core/lib/ids.ts';
import { knownSpeed } from '../../../core/plan/estimates.ts';
import { RECEIPT_EVERY_MS, UPLINK_FULL_SHARE, YIELD_PAUSE_MS_MAX } from '../limits.ts';
import { isMoreUrgent, type Urgency } from '../transfer/urgency.ts';
import { RateMeter, type Receipt } from './rate-meter.ts';

export class Uplink {
  readonly meter = new RateMeter();
  /** The peers whose data is probably still on the link, with the time at which it will be through. */
  readonly #users = new Map<NodeId, { readonly urgency: Urgency; readonly until: number }>();
  /** The latest pause of each peer's responses. `since` is undefined once it is over. */
  readonly #pauses = new Map<NodeId, { since: number | undefined; readonly lastAt: number }>();

  /** @param pendingBytes How much has been sent to the peer and has not arrived yet. */
  sent(peer: NodeId, urgency: Urgency, pendingBytes: number, now: number): void {
    const ms = Math.min(YIELD_PAUSE_MS_MAX, (pendingBytes / this.#rateOf(peer)) * 1000);
    this.#users.set(peer, { urgency, until: now + ms });
    const pause = this.#pauses.get(peer);
    if (pause !== undefined) pause.since = undefined;
  }

  /** Whether the next piece for a peer must wait. Call `paused` if it does. */
  mustYield(peer: NodeId, urgency: Urgency, now: number): boolean {
    // Only a transfer can show whether the link has capacity for a peer that was never measured.
    if (urgency === 'waited' || this.meter.of(peer) === undefined) return false;
    if (now - (this.#pauses.get(peer)?.since ?? now) >= YIELD_PAUSE_MS_MAX) return false;
    let urgentBytesPerSecond = 0;
    for (const [other, use] of this.#users) {
      if (use.until <= now) this.#users.delete(other);
      else if (other !== peer && isMoreUrgent(use.urgency, urgency))
        urgentBytesPerSecond += this.#rateOf(other);
    }
    return urgentBytesPerSecond > this.meter.bytesPerSecond * UPLINK_FULL_SHARE;
  }

  paused(peer: NodeId, now: number): void {
    this.#pauses.set(peer, { since: this.#pauses.get(peer)?.since ?? now, lastAt: now });
  }

  /** Records a peer's receipt, unless its time includes a pause. */
  confirmed(peer: NodeId, receipt: Receipt, now: number): void {
    const pausedAt = this.#pauses.get(peer)?.lastAt ?? -Infinity;
    if (now - pausedAt > receipt.ms + RECEIPT_EVERY_MS) this.meter.record(peer, receipt, now);
  }

  peerDown(peer: NodeId): void {
    this.#users.delete(peer);
    this.#pauses.delete(peer);
  }

  #rateOf(peer: NodeId): number {
    return knownSpeed(this.meter.of(peer)?.bytesPerSecond ?? 0);
  }
}
