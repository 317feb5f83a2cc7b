/** Opens a better connection to a directly connected peer. `PeerTable` then closes the worse one. */
import type { Connection } from '@libp2p/interface';
import type { NodeId } from '../../../core/lib/ids.ts';
import { hostOf } from '../addresses.ts';
import type { Link } from '../channels/link.ts';
import type { DialResult } from '../connect.ts';
import { KNOWN_PEERS_MAX } from '../limits.ts';
import type { LocalNetwork } from './local-networks.ts';
import { isOnThisHost, pathCost } from './path-cost.ts';
import { pathKind, rankAddresses } from './ranking.ts';

type RatedLink = Pick<Link, 'connection' | 'cost' | 'ownCost'>;

export interface BetterPathInit {
  readonly networks: () => readonly LocalNetwork[];
  /** Returns the connection in use, or undefined if the peer is down. */
  readonly linkTo: (peer: NodeId) => RatedLink | undefined;
  readonly listensAt: (address: string) => Promise<boolean>;
  readonly dial: (address: string, peer: NodeId) => Promise<DialResult>;
}

export class BetterPath {
  readonly #init: BetterPathInit;
  /**
   * The costs that connections turned out to have, by peer, address and estimate. The peer may rate
   * a path worse than this node does, and dialling it again and again would disrupt the traffic.
   */
  readonly #agreedCosts = new Map<string, number>();
  /** The key in `#agreedCosts` of each connection that was opened here. */
  readonly #opened = new WeakMap<Connection, string>();
  /** The addresses that have led to another node while each link was in use. */
  readonly #misleading = new WeakMap<RatedLink, Set<string>>();

  constructor(init: BetterPathInit) {
    this.#init = init;
  }

  async seek(peer: NodeId, addresses: readonly string[]): Promise<void> {
    const { linkTo, listensAt, dial } = this.#init;
    const link = linkTo(peer);
    if (link === undefined) return;
    const misleading = this.#misleading.get(link) ?? new Set();
    this.#misleading.set(link, misleading);
    const networks = this.#init.networks();
    const isBetter = (cost: number): boolean => cost < (linkTo(peer)?.cost ?? 0);
    const candidates = rankAddresses(addresses, networks)
      .filter((address) => !misleading.has(address) && mayImprove(link, address, networks))
      .map((address) => {
        const estimate = pathCost(address, networks);
        const key = `${peer} ${address} ${estimate}`;
        return { address, key, cost: this.#agreedCosts.get(key) ?? estimate };
      })
      .filter(({ cost }) => isBetter(cost));
    // libp2p runs one dial per peer at a time, so a dial that times out would delay the check of a
    // lost leader. A probe does not, and costs one packet.
    const answers = await Promise.all(candidates.map(({ address }) => listensAt(address)));
    for (const [index, { address, key, cost }] of candidates.entries()) {
      if (answers[index] !== true || !isBetter(cost)) continue;
      const result = await dial(address, peer);
      if ('connection' in result) {
        this.#opened.set(result.connection, key);
        return;
      }
      if (result.failure === 'other-peer' || result.failure === 'self') misleading.add(address);
    }
  }

  /** Records the cost on which the two ends of a connection have agreed. */
  rated(connection: Connection, cost: number): void {
    const key = this.#opened.get(connection);
    if (key === undefined) return;
    this.#agreedCosts.set(key, cost);
    if (this.#agreedCosts.size > KNOWN_PEERS_MAX)
      this.#agreedCosts.delete(this.#agreedCosts.keys().next().value!);
  }
}

/**
 * Compares an address with this node's own rating of the link, because a needless dial interrupts the
 * traffic. A container would otherwise try every address of its host, which rates them all as a bridge.
 */
function mayImprove(link: RatedLink, address: string, networks: readonly LocalNetwork[]): boolean {
  if (isOnThisHost(address, networks) || pathKind(address, networks) === 'bridge') return false;
  const estimate = pathCost(address, networks);
  const isInUse = hostOf(address) === hostOf(link.connection.remoteAddr.toString());
  return isInUse ? estimate < link.ownCost : estimate <= link.ownCost;
}
