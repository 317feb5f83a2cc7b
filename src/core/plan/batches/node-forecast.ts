/** Predicts how one node gets through the items of a batch. All times count from now. */
import { estimateOn, returnBytesPerMs, type Demand } from '../demand.ts';
import type { Estimate } from '../estimates.ts';
import type { NodeCapacity } from '../placement.ts';

/** An item that the node has claimed. */
export interface ClaimedItem {
  /** When it got its slot, which is in the past, or the reason why it holds none. */
  readonly slot: number | 'queued' | 'released';
  readonly arrivalMs: number;
  /** The duration on the fastest nodes. */
  readonly workMs: number;
  readonly resultBytes: number;
}

export class NodeForecast {
  readonly capacity: NodeCapacity;
  /** The size of the results of all claimed items. */
  resultBytes = 0;
  /** The time to send the results of the items that should have ended. */
  copyingMs = 0;
  /** When each of the places in which the node can run an item is free, earliest first. */
  private readonly lanesMs: number[];
  /** When each claimed item ends and how long its result takes to send, earliest first. */
  private readonly results: { readonly endMs: number; readonly sendMs: number }[] = [];
  /** Whether the node fetches an item's inputs while the item is still queued. */
  private readonly fetchesAhead: boolean;

  constructor(capacity: NodeCapacity, lanesMs: number[], fetchesAhead: boolean) {
    this.capacity = capacity;
    this.lanesMs = lanesMs;
    this.fetchesAhead = fetchesAhead;
  }

  /**
   * Adds a claimed item, and returns when its result is delivered. Add them in the order of their
   * progress.
   */
  add(demand: Demand, { slot, arrivalMs, workMs, resultBytes }: ClaimedItem): number {
    const { nodeId } = this.capacity.record;
    const sendMs = resultBytes / returnBytesPerMs(demand, nodeId);
    let endMs = 0;
    if (slot === 'released') this.copyingMs += sendMs;
    else {
      const laneMs = this.lanesMs.shift();
      const startMs = Math.max(slot === 'queued' ? (laneMs ?? 0) : slot, arrivalMs);
      const lastsMs = workMs * (demand.speeds?.slownessOf(nodeId) ?? 1);
      // An item may keep its slot while its result is copied, so it is not overdue during that time.
      const dueMs = startMs + lastsMs;
      if (dueMs <= 0) this.copyingMs += sendMs;
      endMs = dueMs > 0 ? dueMs : Math.max(0, -dueMs - this.copyingMs);
      if (laneMs !== undefined)
        this.lanesMs.splice(this.lanesMs.findLastIndex((ms) => ms <= endMs) + 1, 0, endMs);
    }
    const after = this.results.findLastIndex((result) => result.endMs <= endMs);
    this.results.splice(after + 1, 0, { endMs, sendMs });
    this.resultBytes += resultBytes;
    return this.uplinkFreeMs(endMs);
  }

  /** Returns the estimate for one more item, which follows the claimed ones. */
  estimate(demand: Demand): Estimate {
    const waitMs = this.lanesMs[0] ?? Infinity;
    const alone = estimateOn(demand, this.capacity, this.fetchesAhead ? 0 : waitMs);
    if (waitMs === Infinity) return { ...alone, waitMs, sumMs: Infinity };
    const moveMs = this.fetchesAhead ? Math.max(0, alone.moveMs - waitMs) : alone.moveMs;
    const endMs = waitMs + moveMs + alone.predictedMs;
    // The queue on the sender's uplink is no reason to run an item elsewhere if its input, which
    // would join the same queue, is larger than its result.
    const { sender, locations, resultBytes } = demand;
    const ignoresQueue =
      sender === this.capacity.record.nodeId && locations.totalBytes >= resultBytes;
    const sumMs = (ignoresQueue ? endMs : this.uplinkFreeMs(endMs)) + alone.returnMs;
    return { ...alone, waitMs, moveMs, returnMs: sumMs - endMs, sumMs };
  }

  /**
   * Returns a function that counts the further items whose results can be delivered by a time. The
   * node's slots, its downlink and its uplink each limit that number.
   * @param fileBytes What the node has to fetch for each item.
   */
  counter(typical: Demand, fileBytes: number): (byMs: number) => number {
    const first = this.estimate(typical);
    const { moveMs, predictedMs, returnMs, bytesPerSecond } = estimateOn(typical, this.capacity);
    const fetchMs = (1000 * fileBytes) / bytesPerSecond;
    const idleMs = this.fetchesAhead ? 0 : fetchMs;
    const tailMs = predictedMs + returnMs;
    return (byMs) => {
      let bySlots = 0;
      for (const laneMs of this.lanesMs)
        bySlots += countBy(byMs, Math.max(laneMs + idleMs, moveMs) + tailMs, idleMs + predictedMs);
      const byDownlink = countBy(byMs, moveMs + tailMs, fetchMs);
      return Math.min(bySlots, byDownlink, countBy(byMs, first.sumMs, returnMs));
    };
  }

  /** Returns when the results that exist at this time have been sent. */
  private uplinkFreeMs(atMs: number): number {
    let freeMs = 0;
    for (const { endMs, sendMs } of this.results)
      if (endMs <= atMs) freeMs = Math.max(freeMs, endMs) + sendMs;
    return Math.max(freeMs, atMs);
  }
}

/** Counts the events of a regular series that happen by a time. */
function countBy(byMs: number, firstMs: number, everyMs: number): number {
  if (byMs < firstMs) return 0;
  return everyMs === 0 ? Infinity : 1 + Math.floor((byMs - firstMs) / everyMs);
}
