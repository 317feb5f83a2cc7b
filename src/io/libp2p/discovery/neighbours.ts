/** Remembers the nodes that were recently found to have another cluster key. */
import type { Neighbour } from '../../../core/text/neighbours.ts';
import type { Clock } from '../../../ports/clock.ts';
import { hostPort } from '../addresses.ts';
import { joinAddresses } from '../paths/ranking.ts';
import { NEIGHBOUR_ADDRESSES_MAX, NEIGHBOUR_KEPT_MS, NEIGHBOURS_MAX } from '../limits.ts';

interface Sighting {
  readonly atMs: number;
  /** The ID under which the node was dialled, or ''. It links the addresses of one node. */
  readonly peer: string;
  /** The address at which the node was first seen. */
  readonly firstAddress: string;
}

/** All parameters that are addresses are multiaddrs. */
export class Neighbours {
  readonly #clock: Pick<Clock, 'now'>;
  /** The addresses that rejected this node, oldest first. */
  readonly #dialled = new Map<string, Sighting>();
  /** The hosts that this node rejected, oldest first. However many there are, `#dialled` stays. */
  readonly #inbound = new Map<string, Sighting>();

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /** Returns the address at which the node was first seen, which stands for all of its addresses. */
  noteDialled(address: string, peer: string): string {
    const earlier =
      this.#dialled.get(address) ??
      [...this.#dialled.values()].find((sighting) => peer !== '' && sighting.peer === peer);
    const firstAddress = earlier?.firstAddress ?? address;
    this.#record(this.#dialled, address, peer || (earlier?.peer ?? ''), firstAddress);
    return firstAddress;
  }

  noteInbound(address: string): void {
    const host = hostOf(address);
    if (host !== '') this.#record(this.#inbound, host, '');
  }

  /** Forgets a node that has connected. Another one on its host returns with its next attempt. */
  noteJoined(peer: string, addresses: readonly string[]): void {
    for (const address of addresses) this.#inbound.delete(hostOf(address));
    const joined = new Set(joinAddresses(addresses));
    for (const [address, sighting] of this.#dialled) {
      if (sighting.peer !== peer && !joined.has(bestOf([address]))) continue;
      this.#dialled.delete(address);
      this.#inbound.delete(hostOf(address));
    }
  }

  /** Lists each node once, beginning with those at the `bootstrap` addresses. */
  list(bootstrap: readonly string[]): Neighbour[] {
    const dialled = this.#recent(this.#dialled);
    const given = new Set(joinAddresses(bootstrap));
    const byNode = Map.groupBy(dialled, (address) => this.#dialled.get(address)!.peer || address);
    const neighbours: Neighbour[] = [];
    for (const addresses of byNode.values()) {
      const address = joinAddresses(addresses).find((one) => given.has(one));
      if (address !== undefined) neighbours.unshift({ address, source: 'bootstrap' });
      else neighbours.push({ address: bestOf(addresses), source: 'discovered' });
    }
    const dialledHosts = new Set(dialled.map(hostOf));
    for (const host of this.#recent(this.#inbound))
      if (!dialledHosts.has(host)) neighbours.push({ address: host, source: 'inbound' });
    return neighbours.slice(0, NEIGHBOURS_MAX);
  }

  #record(
    sightings: Map<string, Sighting>,
    address: string,
    peer: string,
    firstAddress = address,
  ): void {
    sightings.delete(address);
    if (sightings.size >= NEIGHBOUR_ADDRESSES_MAX) sightings.delete(sightings.keys().next().value!);
    sightings.set(address, { atMs: this.#clock.now(), peer, firstAddress });
  }

  /** The result is sorted, so that the list does not change with every attempt. */
  #recent(sightings: Map<string, Sighting>): string[] {
    for (const [address, { atMs }] of sightings)
      if (this.#clock.now() - atMs >= NEIGHBOUR_KEPT_MS) sightings.delete(address);
    return [...sightings.keys()].sort();
  }
}

function hostOf(address: string): string {
  return hostPort(address)?.host ?? '';
}

function bestOf(addresses: readonly string[]): string {
  return joinAddresses(addresses)[0] ?? '';
}
