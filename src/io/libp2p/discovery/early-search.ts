/**
 * Begins the search for other nodes while the rest of the node's code loads. It sends the first mDNS
 * query, and keeps the responses until the transport takes over its sockets.
 */
import { isDeepStrictEqual } from 'node:util';
import { MDNS_EARLY_PACKETS_MAX } from '../limits.ts';
import { listInterfaces } from './interfaces.ts';
import { encodeMdnsQuery, serviceTag } from './mdns-query.ts';
import { Multicast, type MulticastInit } from './multicast.ts';

type Receiver = MulticastInit['received'];

export class EarlySearch {
  readonly #startedAt = performance.now();
  readonly #interfaces = listInterfaces();
  #hasFailed = false;
  readonly #packets: Parameters<Receiver>[] = [];
  #receiver: Receiver = (...packet) => {
    if (this.#packets.length < MDNS_EARLY_PACKETS_MAX) this.#packets.push(packet);
  };
  readonly multicast = new Multicast({ received: (...packet) => this.#receiver(...packet) });

  /** Resolves when the query is sent. The transport's own query reports any failure. */
  async query(clusterName: string): Promise<void> {
    const bytes = encodeMdnsQuery(serviceTag(clusterName));
    this.#hasFailed = (await this.multicast.send(this.#interfaces, () => bytes)) !== undefined;
  }

  /** The duration of the search so far, or 0 if it may have missed a node. */
  elapsedMs(): number {
    const isComplete =
      !this.#hasFailed &&
      this.#packets.length < MDNS_EARLY_PACKETS_MAX &&
      isDeepStrictEqual(this.#interfaces, listInterfaces());
    return isComplete ? performance.now() - this.#startedAt : 0;
  }

  /** Passes the packets received so far, and all later ones, to `receiver`. */
  forwardTo(receiver: Receiver): void {
    this.#receiver = receiver;
    for (const packet of this.#packets.splice(0)) receiver(...packet);
  }
}
