/** Compares the open connections to a peer, and the addresses that could replace them. */
import { hostOf, isLinkLocalIp6, isLoopback, isRelayed } from '../addresses.ts';
import type { LocalNetwork } from './local-networks.ts';
import { networkOf, pathKind, type PathKind } from './ranking.ts';

/**
 * Lower is better. Hello messages carry these numbers, so they must not change. A bridge is dialled
 * last because it rarely leads to the peer, but a connection over it needs no third node.
 */
export const PATH_COSTS: Readonly<Record<PathKind, number>> = {
  loopback: 0,
  lan: 0,
  routed: 1,
  tunnel: 2,
  bridge: 3,
  relay: 4,
};

/** Returns the cost of a connection to this multiaddr, as far as this host can judge it. */
export function pathCost(address: string, networks: readonly LocalNetwork[]): number {
  if (isRelayed(address)) return PATH_COSTS.relay;
  if (isOnThisHost(address, networks)) return PATH_COSTS.loopback;
  const network = networkOf(address, networks);
  if (network !== undefined) return PATH_COSTS[network.kind];
  // An inbound link-local connection has no zone, so the rating is left to the end that dialled.
  return isLinkLocalIp6(address) ? PATH_COSTS.lan : PATH_COSTS[pathKind(address, networks)];
}

export function isOnThisHost(address: string, networks: readonly LocalNetwork[]): boolean {
  const host = hostOf(address);
  return isLoopback(host) || networks.some((network) => network.address === host);
}
