/**
 * Discovers nodes on the local network by mDNS. `@libp2p/mdns` uses only IPv4 on the system's
 * preferred interface. This class also uses all other current interfaces and IPv6, and queries
 * often while the node is looking for a cluster and rarely afterwards. A node receives its own
 * queries, so each query also makes it announce itself.
 */
import type { PeerDiscovery, PeerInfo, Startable } from '@libp2p/interface';
import { mdns, type MulticastDNSComponents } from '@libp2p/mdns';
import { nodeId, type NodeId } from '../../../core/lib/ids.ts';
import type { Clock, Timer } from '../../../ports/clock.ts';
import { listInterfaces, type NetworkInterface } from './interfaces.ts';
import { MDNS_RESPONSE_INTERVAL_MS, MDNS_INTERVAL_MS, MDNS_SEEKING_MS } from '../limits.ts';
import {
  encodeMdnsResponse,
  decodeMdnsPacket,
  encodeMdnsQuery,
  serviceTag,
} from './mdns-packets.ts';
import { Multicast, type Family } from './multicast.ts';
import type { TransportLog } from '../transport-log.ts';

export interface DiscoveryInit {
  readonly self: NodeId;
  readonly clusterName: string;
  readonly clock: Pick<Clock, 'now' | 'setTimer'>;
  readonly notes: TransportLog;
  /** Returns this node's multiaddrs for peers on an interface, with the peer ID, best first. */
  readonly addresses: (card: NetworkInterface, family: Family) => readonly string[];
  readonly found: (peer: NodeId, addresses: readonly string[]) => void;
  /** The libp2p components that `@libp2p/mdns` needs. */
  readonly components: Omit<MulticastDNSComponents, 'logger'>;
}

export class Discovery {
  readonly #init: DiscoveryInit;
  readonly #tag: string;
  readonly #multicast: Multicast;
  readonly #preferred: PeerDiscovery & Startable;
  #seeking = false;
  #running = false;
  #asks: Timer | undefined;
  #answers: Timer | undefined;
  #answeredAt = -Infinity;

  constructor(init: DiscoveryInit) {
    this.#init = init;
    this.#tag = serviceTag(init.clusterName);
    this.#multicast = new Multicast({ received: (bytes, zone) => this.#received(bytes, zone) });
    this.#preferred = mdns({ serviceTag: this.#tag, interval: MDNS_INTERVAL_MS })({
      ...init.components,
      logger: silent,
    }) as PeerDiscovery & Startable;
    this.#preferred.addEventListener('peer', ({ detail }: CustomEvent<PeerInfo>) => {
      if (this.#running) init.found(nodeId(detail.id.toString()), detail.multiaddrs.map(String));
    });
  }

  start(): void {
    this.#running = true;
    // Ignore a failure of `@libp2p/mdns`. Our own query in `#ask` then fails too, and logs the
    // error.
    Promise.resolve(this.#preferred.start()).catch(() => undefined);
    this.#ask();
  }

  setSeeking(on: boolean): void {
    if (this.#seeking === on) return;
    this.#seeking = on;
    if (on && this.#running) this.#ask();
  }

  async stop(): Promise<void> {
    this.#running = false;
    this.#asks?.cancel();
    this.#answers?.cancel();
    await Promise.all([this.#preferred.stop(), this.#multicast.close()]);
  }

  #ask(): void {
    this.#asks?.cancel();
    this.#asks = this.#init.clock.setTimer(this.#seeking ? MDNS_SEEKING_MS : MDNS_INTERVAL_MS, () =>
      this.#ask(),
    );
    const bytes = encodeMdnsQuery(this.#tag);
    void this.#multicast
      .send(listInterfaces(), () => bytes)
      .then((error) => {
        if (error !== undefined && this.#running) this.#failed(error);
      });
  }

  #received(bytes: Uint8Array, zone: string): void {
    if (!this.#running) return;
    const said = decodeMdnsPacket(bytes, this.#tag, zone);
    if (said?.type === 'question') this.#answer();
    else if (said !== undefined) this.#init.found(said.peer, said.addresses);
  }

  /**
   * Schedules one multicast response for all pending queries. Responding to each query would make a
   * hundred nodes send a thousand responses a second.
   */
  #answer(): void {
    const { clock, self, addresses } = this.#init;
    if (this.#answers !== undefined) return;
    const waitMs = Math.max(0, this.#answeredAt + MDNS_RESPONSE_INTERVAL_MS - clock.now());
    this.#answers = clock.setTimer(waitMs, () => {
      this.#answers = undefined;
      this.#answeredAt = clock.now();
      void this.#multicast.send(listInterfaces(), (card, family) =>
        encodeMdnsResponse(this.#tag, self, addresses(card, family)),
      );
    });
  }

  #failed(error: Error): void {
    this.#init.notes.warn(
      'mdns-failed',
      'mdns',
      `mDNS discovery of nodes on the local network failed (${error.message}); use --bootstrap`,
      {},
    );
  }
}

/**
 * A silent logger, because `@libp2p/mdns` logs an error for every unparsable packet from other
 * programs.
 */
const silent: MulticastDNSComponents['logger'] = {
  forComponent: () => {
    const nothing = (): void => undefined;
    const log = Object.assign(() => undefined, {
      enabled: false,
      trace: nothing,
      error: nothing,
      newScope: () => log,
    });
    return log;
  },
};
