/**
 * Begins the search for other nodes while the rest of the node's code loads. It sends the first mDNS
 * query, and keeps the responses until the transport takes over its sockets.
 */
import { MDNS_EARLY_PACKETS_MAX } from '../limits.ts';
import { listInterfaces } from './interfaces.ts';
import { encodeMdnsQuery, serviceTag } from './mdns-query.ts';
import { Multicast, type MulticastInit } from './multicast.ts';

type Receiver = MulticastInit['received'];

export class EarlySearch {
  readonly #startedAt = performance.now();
  readonly #packets: Parameters<Receiver>[] = [];
  #receiver: Receiver = (...packet) => {
    if (this.#packets.length < MDNS_EARLY_PACKETS_MAX) this.#packets.push(packet);
  };
  readonly multicast = new Multicast({ received: (...packet) => this.#receiver(...packet) });

  /** Resolves when the query is sent. The transport's own query reports any failure. */
  async query(clusterName: string): Promise<void> {
    await this.multicast.send(listInterfaces(), () => encodeMdnsQuery(serviceTag(clusterName)));
  }

  /** The duration of the search so far, or 0 if a response may have been dropped. */
  elapsedMs(): number {
    return this.#packets.length < MDNS_EARLY_PACKETS_MAX ? performance.now() - this.#startedAt : 0;
  }

  /** Passes the packets received so far, and all later ones, to `receiver`. */
  forwardTo(receiver: Receiver): void {
    this.#receiver = receiver;
    for (const packet of this.#packets.splice(0)) receiver(...packet);
  }
}
