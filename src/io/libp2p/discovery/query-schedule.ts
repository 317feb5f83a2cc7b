/** Decides when a node sends its next mDNS query. All times are monotonic milliseconds. */
import { MDNS_QUERY_INTERVAL_MS_MAX, MDNS_QUERY_INTERVAL_MS_MIN } from '../limits.ts';

export class QuerySchedule {
  #restartedAt = 0;
  #dueAt = 0;

  get dueAt(): number {
    return this.#dueAt;
  }

  /** Makes a query due at once, and the following ones after 1, 2, 4, 8 and 16 seconds. */
  restart(now: number): void {
    this.#restartedAt = now;
    this.#dueAt = now;
  }

  /**
   * Records a query from any node. Responses are multicast, so another node's query replaces this
   * node's next one (RFC 6762, section 7.3), and a network at rest carries one query per interval
   * however many nodes it has.
   * @param random A number from 0 to 1, which keeps the nodes from querying simultaneously.
   */
  queried(now: number, random: number): void {
    const longestMs = MDNS_QUERY_INTERVAL_MS_MAX * (1 - random / 4);
    const elapsedMs = now - this.#restartedAt;
    this.#dueAt = now + Math.max(MDNS_QUERY_INTERVAL_MS_MIN, Math.min(elapsedMs, longestMs));
  }
}
