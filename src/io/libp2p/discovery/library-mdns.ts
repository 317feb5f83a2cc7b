/**
 * Runs `@libp2p/mdns`, which queries and responds over IPv4 on the interface that the system picks.
 * It reports neither that interface nor a failed send, so both are learned from its responses,
 * which multicast loops back to this host.
 */
import { randomUUID } from 'node:crypto';
import type { EventEmitter } from 'node:events';
import type { PeerDiscovery, Startable } from '@libp2p/interface';
import { mdns, type MulticastDNSComponents } from '@libp2p/mdns';
import { isPrivate } from '@libp2p/utils';
import { multiaddr, type Multiaddr } from '@multiformats/multiaddr';
import type { Packet } from 'dns-packet';
import { nodeId, type NodeId } from '../../../core/lib/ids.ts';
import { MDNS_LIBRARY_ADDRESSES_MAX, MDNS_LIBRARY_INTERVAL_MS } from '../limits.ts';
import { libp2pLogger } from '../logger.ts';
import type { NetworkInterface } from './interfaces.ts';

interface LibraryMdnsInit {
  readonly tag: string;
  /** The current interfaces. The library must be replaced when they change. */
  readonly interfaces: readonly NetworkInterface[];
  /** Returns the multiaddrs with which to respond to a query, best first, or none to stay silent. */
  readonly respond: (iface: NetworkInterface) => readonly string[];
  readonly found: (peer: NodeId, addresses: readonly string[]) => void;
}

/** The library's service, with the socket that its declared type hides. */
interface Service extends PeerDiscovery, Startable {
  readonly mdns?: EventEmitter & { query(name: string, type: 'PTR'): void };
}

export class LibraryMdns {
  readonly #init: LibraryMdnsInit;
  readonly #service: Service;
  /** The name in responses. It is not the peer ID, because the library would then ignore a clone. */
  readonly #name = randomUUID();
  /** The interface on which the library sends. It is a guess until a response has looped back. */
  #interface: NetworkInterface | undefined;
  #isWorking = false;
  /** The addresses for the query that the library is handling. */
  #addresses: Multiaddr[] = [];

  constructor(init: LibraryMdnsInit) {
    this.#init = init;
    const interfaces = init.interfaces.filter(({ ip4 }) => ip4.length > 0);
    this.#interface = interfaces.find(({ internal }) => !internal) ?? interfaces[0];
    this.#service = mdns({
      serviceTag: init.tag,
      peerName: this.#name,
      interval: MDNS_LIBRARY_INTERVAL_MS,
    })({
      addressManager: { getAddresses: () => this.#addresses },
      // The library would log an error for every unparsable packet from other programs.
      logger: libp2pLogger(undefined),
    } as MulticastDNSComponents) as Service;
    this.#service.addEventListener('peer', ({ detail }) =>
      init.found(nodeId(detail.id.toString()), detail.multiaddrs.map(String)),
    );
  }

  /** Whether the library has shown that it receives and sends packets. */
  get isWorking(): boolean {
    return this.#isWorking;
  }

  /** Opens the socket and sends a query. `MdnsDiscovery` meets the same errors and reports them. */
  start(): void {
    Promise.resolve(this.#service.start()).catch(() => undefined);
    this.#service.mdns?.on('error', () => undefined);
    this.#service.mdns?.prependListener('query', ({ questions }: Packet) => {
      const iface = questions?.[0]?.name === this.#init.tag ? this.#interface : undefined;
      this.#addresses = iface === undefined ? [] : sendable(this.#init.respond(iface));
    });
  }

  query(): void {
    this.#service.mdns?.query(this.#init.tag, 'PTR');
  }

  /**
   * Checks whether a response is the library's own, with the addresses for the right interface.
   * @param host The IPv4 address from which it came.
   * @returns The name of that interface if so.
   */
  recognise(response: Uint8Array, host: string): string | undefined {
    if (!Buffer.from(response).includes(this.#name)) return undefined;
    const expected = this.#interface;
    this.#interface = this.#init.interfaces.find(({ ip4 }) => ip4.includes(host));
    this.#isWorking = true;
    return this.#interface === expected ? expected?.name : undefined;
  }

  async stop(): Promise<void> {
    await this.#service.stop();
  }
}

/**
 * Returns the addresses to give to the library, which omits public addresses and DNS names. It gets
 * none if that would lose the best one, or any that a peer without IPv6 may need.
 */
function sendable(addresses: readonly string[]): Multiaddr[] {
  const all = addresses.map((address) => multiaddr(address));
  const needed = all.filter((address, at) => at === 0 || !String(address).startsWith('/ip6'));
  return needed.every(isPrivate) ? all.filter(isPrivate).slice(0, MDNS_LIBRARY_ADDRESSES_MAX) : [];
}
