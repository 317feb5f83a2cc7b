/**
 * Discovers nodes on the local network by mDNS. `@libp2p/mdns` carries the queries and responses of
 * an ordinary LAN: private IPv4 addresses on the system's preferred interface. This class paces it,
 * and sends only what it has not: packets for other interfaces, IPv6 and public addresses, and
 * delayed responses. A node receives its own queries, so each query also makes it announce itself.
 */
import type { NodeId } from '../../../core/lib/ids.ts';
import type { Clock, Timer } from '../../../ports/clock.ts';
import { listInterfaces, type NetworkInterface } from './interfaces.ts';
import {
  MDNS_INTERFACE_POLL_MS,
  MDNS_RESPONSE_DELAY_MS,
  MDNS_RESPONSE_INTERVAL_MS,
} from '../limits.ts';
import type { EarlySearch } from './early-search.ts';
import { LibraryMdns } from './library-mdns.ts';
import { encodeMdnsResponse, decodeMdnsPacket } from './mdns-packets.ts';
import { encodeMdnsQuery, serviceTag } from './mdns-query.ts';
import { Multicast, type BytesFor, type Family } from './multicast.ts';
import { QuerySchedule } from './query-schedule.ts';
import type { TransportLog } from '../transport-log.ts';

export interface MdnsDiscoveryInit {
  readonly self: NodeId;
  readonly clusterName: string;
  readonly clock: Pick<Clock, 'now' | 'setTimer'>;
  readonly notes: TransportLog;
  /** Returns this node's multiaddrs for peers on an interface, with the peer ID, best first. */
  readonly addresses: (iface: NetworkInterface, family: Family) => readonly string[];
  readonly found: (peer: NodeId, addresses: readonly string[]) => void;
  /** The search whose sockets and responses this one takes over. */
  readonly earlySearch: EarlySearch | undefined;
}

export class MdnsDiscovery {
  readonly #init: MdnsDiscoveryInit;
  readonly #tag: string;
  readonly #multicast: Multicast;
  readonly #schedule = new QuerySchedule();
  #library: LibraryMdns | undefined;
  /** The name of the interface on which the library has responded to the latest query, if it has. */
  #covered: string | undefined;
  /** Whether the library has had its turn in the current round of responses. */
  #hasLibraryResponded = false;
  /** The network interfaces at the last poll, as JSON. */
  #interfacesKey = '';
  /** Whether queries are left unanswered. Every response reaches every host on the network. */
  isQuiet = false;
  #seeking = false;
  #running = false;
  #pollTimer: Timer | undefined;
  #responseTimer: Timer | undefined;
  #respondedAt = -Infinity;

  constructor(init: MdnsDiscoveryInit) {
    this.#init = init;
    this.#tag = serviceTag(init.clusterName);
    this.#multicast =
      init.earlySearch?.multicast ??
      new Multicast({ received: (bytes, host) => this.#received(bytes, host) });
  }

  start(): void {
    this.#running = true;
    this.#poll();
    this.#init.earlySearch?.forwardTo((bytes, host) => this.#received(bytes, host));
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
    this.#pollTimer?.cancel();
    this.#responseTimer?.cancel();
    await Promise.all([this.#library?.stop(), this.#multicast.close()]);
  }

  /** Sends a query if one is due or the network interfaces have changed. */
  #poll(): void {
    const { clock } = this.#init;
    const now = clock.now();
    const interfaces = listInterfaces();
    const interfacesKey = JSON.stringify(interfaces);
    if (interfacesKey !== this.#interfacesKey) {
      this.#schedule.restart(now);
      this.#restartLibrary(interfaces);
    }
    this.#interfacesKey = interfacesKey;
    if (now >= this.#schedule.dueAt) {
      this.#schedule.queried(now, Math.random());
      this.#query(interfaces);
    }
    this.#pollTimer?.cancel();
    const waitMs = Math.min(this.#schedule.dueAt - now, MDNS_INTERFACE_POLL_MS);
    this.#pollTimer = clock.setTimer(waitMs, () => this.#poll());
  }

  #restartLibrary(interfaces: readonly NetworkInterface[]): void {
    void this.#library?.stop();
    this.#covered = undefined;
    this.#library = new LibraryMdns({
      tag: this.#tag,
      interfaces,
      respond: (iface) => this.#libraryResponse(iface),
      found: this.#init.found,
    });
    this.#library.start();
  }

  #query(interfaces: readonly NetworkInterface[]): void {
    const isByLibrary = this.#covered !== undefined;
    if (isByLibrary) this.#library?.query();
    void this.#sendUncovered(interfaces, () => encodeMdnsQuery(this.#tag)).then((error) => {
      if (error !== undefined && !isByLibrary && this.#running) this.#failed(error);
    });
    // If the library can no longer send, the next query must not depend on it.
    this.#covered = undefined;
  }

  /** Sends a packet wherever the library does not. */
  #sendUncovered(
    interfaces: readonly NetworkInterface[],
    bytesFor: BytesFor,
  ): Promise<Error | undefined> {
    const covered = this.#covered;
    return this.#multicast.send(interfaces, (iface, family) =>
      family === 4 && iface.name === covered ? undefined : bytesFor(iface, family),
    );
  }

  #received(bytes: Uint8Array, host: string): void {
    if (!this.#running) return;
    const packet = decodeMdnsPacket(bytes, this.#tag, host.split('%')[1] ?? '');
    if (packet === undefined) return;
    // The library receives only IPv4 packets.
    const library = host.includes(':') ? undefined : this.#library;
    if (packet.type === 'question') {
      if (library !== undefined) this.#covered = undefined;
      this.#schedule.queried(this.#init.clock.now(), Math.random());
      this.#scheduleResponses();
    } else {
      this.#covered = library?.recognise(bytes, host) ?? this.#covered;
      if (library?.isWorking !== true) this.#init.found(packet.peer, packet.addresses);
    }
  }

  /** Returns the addresses for the library's immediate response, or none if it would be too soon. */
  #libraryResponse(iface: NetworkInterface): readonly string[] {
    const { clock, addresses } = this.#init;
    if (this.isQuiet) return [];
    if (this.#hasLibraryResponded || clock.now() < this.#respondedAt + MDNS_RESPONSE_INTERVAL_MS)
      return [];
    this.#hasLibraryResponded = true;
    this.#scheduleResponses();
    return addresses(iface, 4);
  }

  /**
   * Schedules one round of responses for all pending queries. Responding to each query would make a
   * hundred nodes send a thousand responses a second. The round reaches every interface, so
   * it also announces this node where the query was not sent.
   */
  #scheduleResponses(): void {
    const { clock, self, addresses } = this.#init;
    if (this.#responseTimer !== undefined || this.isQuiet) return;
    const waitMs = Math.max(
      MDNS_RESPONSE_DELAY_MS,
      this.#respondedAt + MDNS_RESPONSE_INTERVAL_MS - clock.now(),
    );
    this.#responseTimer = clock.setTimer(waitMs, () => {
      this.#responseTimer = undefined;
      this.#respondedAt = clock.now();
      this.#hasLibraryResponded = false;
      void this.#sendUncovered(listInterfaces(), (iface, family) =>
        encodeMdnsResponse(this.#tag, self, addresses(iface, family)),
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
