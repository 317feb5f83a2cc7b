/**
 * Discovers nodes on the local network by mDNS. `@libp2p/mdns` queries over IPv4 on the system's
 * preferred interface and reports the nodes that respond. This class adds all other interfaces,
 * IPv6 and queries that back off. It also sends all responses, because the library cannot limit
 * their rate. A node receives its own queries, so each query also makes it announce itself.
 */
import type { PeerDiscovery, PeerInfo, Startable } from '@libp2p/interface';
import { mdns, type MulticastDNSComponents } from '@libp2p/mdns';
import { nodeId, type NodeId } from '../../../core/lib/ids.ts';
import type { Clock, Timer } from '../../../ports/clock.ts';
import { listInterfaces, type NetworkInterface } from './interfaces.ts';
import {
  MDNS_INTERFACE_POLL_MS,
  MDNS_LIBRARY_INTERVAL_MS,
  MDNS_RESPONSE_DELAY_MS,
  MDNS_RESPONSE_INTERVAL_MS,
} from '../limits.ts';
import type { EarlySearch } from './early-search.ts';
import { encodeMdnsResponse, decodeMdnsPacket } from './mdns-packets.ts';
import { encodeMdnsQuery, serviceTag } from './mdns-query.ts';
import { Multicast, type Family } from './multicast.ts';
import { QuerySchedule } from './query-schedule.ts';
import type { TransportLog } from '../transport-log.ts';

export interface DiscoveryInit {
  readonly self: NodeId;
  readonly clusterName: string;
  readonly clock: Pick<Clock, 'now' | 'setTimer'>;
  readonly notes: TransportLog;
  /** Returns this node's multiaddrs for peers on an interface, with the peer ID, best first. */
  readonly addresses: (card: NetworkInterface, family: Family) => readonly string[];
  readonly found: (peer: NodeId, addresses: readonly string[]) => void;
  /** The search whose sockets and responses this one takes over. */
  readonly earlySearch: EarlySearch | undefined;
  /** The libp2p components that `@libp2p/mdns` needs. */
  readonly components: Omit<MulticastDNSComponents, 'logger'>;
}

export class Discovery {
  readonly #init: DiscoveryInit;
  readonly #tag: string;
  readonly #multicast: Multicast;
  readonly #preferred: PeerDiscovery & Startable;
  readonly #schedule = new QuerySchedule();
  /** The network interfaces at the last poll, as JSON. */
  #interfaces = '';
  #seeking = false;
  #running = false;
  #polls: Timer | undefined;
  #answers: Timer | undefined;
  #answeredAt = -Infinity;

  constructor(init: DiscoveryInit) {
    this.#init = init;
    this.#tag = serviceTag(init.clusterName);
    this.#multicast =
      init.earlySearch?.multicast ??
      new Multicast({ received: (bytes, zone) => this.#received(bytes, zone) });
    this.#preferred = mdns({
      serviceTag: this.#tag,
      interval: MDNS_LIBRARY_INTERVAL_MS,
      broadcast: false,
    })({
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
    this.#poll();
    this.#init.earlySearch?.forwardTo((bytes, zone) => this.#received(bytes, zone));
  }

  setSeeking(on: boolean): void {
    if (this.#seeking === on) return;
    this.#seeking = on;
    if (!on || !this.#running) return;
    this.#schedule.restart(this.#init.clock.now());
    this.#poll();
  }

  async stop(): Promise<void> {
    this.#running = false;
    this.#polls?.cancel();
    this.#answers?.cancel();
    await Promise.all([this.#preferred.stop(), this.#multicast.close()]);
  }

  /** Sends a query if one is due or the network interfaces have changed. */
  #poll(): void {
    const { clock } = this.#init;
    const now = clock.now();
    const cards = listInterfaces();
    const interfaces = JSON.stringify(cards);
    if (interfaces !== this.#interfaces) this.#schedule.restart(now);
    this.#interfaces = interfaces;
    if (now >= this.#schedule.dueAt) {
      this.#schedule.queried(now, Math.random());
      this.#ask(cards);
    }
    this.#polls?.cancel();
    const waitMs = Math.min(this.#schedule.dueAt - now, MDNS_INTERFACE_POLL_MS);
    this.#polls = clock.setTimer(waitMs, () => this.#poll());
  }

  #ask(cards: readonly NetworkInterface[]): void {
    const bytes = encodeMdnsQuery(this.#tag);
    void this.#multicast
      .send(cards, () => bytes)
      .then((error) => {
        if (error !== undefined && this.#running) this.#failed(error);
      });
  }

  #received(bytes: Uint8Array, zone: string): void {
    if (!this.#running) return;
    const said = decodeMdnsPacket(bytes, this.#tag, zone);
    if (said?.type === 'question') {
      this.#schedule.queried(this.#init.clock.now(), Math.random());
      this.#answer();
    } else if (said !== undefined) this.#init.found(said.peer, said.addresses);
  }

  /**
   * Schedules one multicast response for all pending queries. Responding to each query would make a
   * hundred nodes send a thousand responses a second. The response goes to every interface, so
   * it also announces this node where the query was not sent.
   */
  #answer(): void {
    const { clock, self, addresses } = this.#init;
    if (this.#answers !== undefined) return;
    const waitMs = Math.max(
      MDNS_RESPONSE_DELAY_MS,
      this.#answeredAt + MDNS_RESPONSE_INTERVAL_MS - clock.now(),
    );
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
