/** Chooses a few of a node's addresses, for an invitation or for `skein doctor`. */
import { isIP } from 'node:net';
import { hostOf } from '../addresses.ts';
import { localNetworks, type LocalNetwork } from './local-networks.ts';
import { pathKind } from './ranking.ts';

/**
 * Returns at most `count` of the ranked multiaddrs, in their order. The best address of each kind of
 * path is chosen first, so that many addresses on the LAN do not displace the only one on a VPN.
 * Container bridges only fill the places that are left.
 */
export function shortlist(
  ranked: readonly string[],
  count: number,
  networks: readonly LocalNetwork[] = localNetworks(),
): string[] {
  const useful = ranked.filter((address) => pathKind(address, networks) !== 'bridge');
  const byKind = Map.groupBy(useful, (address) => pathKind(address, networks));
  const bestOfEachKind = Array.from(byKind.values(), ([best]) => best!);
  // An interface often has several IPv6 addresses, but each IPv4 address means another network.
  const ip4 = useful.filter((address) => isIP(hostOf(address)) === 4);
  const chosen = [...new Set([...bestOfEachKind, ...ip4, ...ranked])].slice(0, count);
  return ranked.filter((address) => chosen.includes(address));
}
