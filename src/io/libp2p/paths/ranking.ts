/**
 * The ranking of addresses for dialling, invitations and `skein doctor`. It judges an address by the
 * local interface that leads to it. A wrong guess costs only speed, because every address is tried.
 */
import { isIP } from 'node:net';
import {
  hostOf,
  isLinkLocal,
  isLoopback,
  isProxied,
  isRelayed,
  shortAddress,
  socketAddress,
} from '../addresses.ts';
import { localNetworks, subnet, type LocalNetwork } from './local-networks.ts';

/**
 * The kinds of path, best first for another host. A `routed` address is a name, or is outside this
 * host's subnets. A `bridge` leads to the containers or virtual machines of one host.
 */
const PATH_KINDS = ['lan', 'routed', 'tunnel', 'relay', 'bridge', 'loopback'] as const;
export type PathKind = (typeof PATH_KINDS)[number];

/** Tailscale and similar VPNs give each host a single address from these ranges, and no subnet. */
const VPN_RANGES = [subnet('100.64.0.0', 10), subnet('fd7a:115c:a1e0::', 48)];
/** The addresses that Docker, Podman and libvirt give their host by default. */
const DEFAULT_BRIDGE = /^(172\.(1[7-9]|2\d|3[01])\.0|10\.88\.0|192\.168\.122)\.1$/;

/** @param address A multiaddr of this host or of another. */
export function pathKind(address: string, networks: readonly LocalNetwork[]): PathKind {
  if (isRelayed(address)) return 'relay';
  const host = hostOf(address);
  if (isLoopback(host)) return 'loopback';
  const network = networkOf(address, networks);
  // To a container, the bridge looks like a LAN. Its gateway is still an address that many hosts have.
  if (network?.kind === 'lan' && network.address !== host && DEFAULT_BRIDGE.test(host))
    return 'bridge';
  if (network !== undefined) return network.kind;
  if (VPN_RANGES.some((contains) => contains(host))) return 'tunnel';
  return DEFAULT_BRIDGE.test(host) ? 'bridge' : 'routed';
}

/** Returns the local network that contains a multiaddr. */
export function networkOf(
  address: string,
  networks: readonly LocalNetwork[],
): LocalNetwork | undefined {
  const [host = '', zone] = socketAddress(address)?.host.split('%') ?? [];
  // Every interface has the link-local subnet of IPv6, so only a zone says which one is meant.
  if (isIP(host) === 6 && isLinkLocal(host) && zone === undefined) return undefined;
  return (
    networks.find((one) => one.address === host) ??
    networks.find((one) => one.contains(host) && (zone === undefined || one.zones.includes(zone)))
  );
}

/**
 * Sorts multiaddrs, best first. A proxy leads, because an operator announced it. Within a kind of
 * path, the order is IPv4, names, IPv6 and link-local addresses.
 */
export function rankAddresses(
  addresses: readonly string[],
  networks: readonly LocalNetwork[] = localNetworks(),
): string[] {
  return addresses
    .map((address) => ({
      address,
      path: isProxied(address) ? -1 : PATH_KINDS.indexOf(pathKind(address, networks)),
      form: formRank(hostOf(address)),
    }))
    .toSorted((a, b) => a.path - b.path || a.form - b.form)
    .map(({ address }) => address);
}

/**
 * Returns the addresses of a peer that are worth dialling, best first. Remote peers also advertise
 * their loopback addresses, which would reach this host instead. Loopback addresses are therefore
 * used only if the peer is on this host or has no other address. A shared address on a container
 * bridge does not show that the peer is on this host, because many hosts have the same one.
 * @param own The multiaddrs of this node.
 * @param lastHost The IP address at which the peer was last reached. It is tried first, so that a
 * reconnection does not wait for a better path that is down.
 */
export function dialOrder(
  addresses: readonly string[],
  own: readonly string[],
  lastHost = '',
  networks: readonly LocalNetwork[] = localNetworks(),
): string[] {
  const ranked = rankAddresses(addresses, networks);
  const loopback = ranked.filter((address) => isLoopback(hostOf(address)));
  const others = ranked.filter((address) => !loopback.includes(address));
  const ownHosts = new Set([...own.map(hostOf), ...networks.map(({ address }) => address)]);
  const isOwn = (address: string): boolean => ownHosts.has(hostOf(address));
  const unique = others.filter((address) => pathKind(address, networks) !== 'bridge');
  const isLocal = isLoopback(lastHost) || unique.some(isOwn) || others.every(isOwn);
  const isLast = (address: string): boolean => hostOf(address) === lastHost;
  return (isLocal ? [...loopback, ...others] : others).toSorted(
    (a, b) => Number(isLast(b)) - Number(isLast(a)),
  );
}

/** Returns the addresses for join commands as `host:port` or as WebSocket URLs, best first. */
export function joinAddresses(
  addresses: readonly string[],
  networks: readonly LocalNetwork[] = localNetworks(),
): string[] {
  const ranked = rankAddresses(addresses, networks);
  return [...new Set(ranked.flatMap((address) => shortAddress(address) ?? []))];
}

function formRank(host: string): number {
  if (isLinkLocal(host)) return 3;
  if (isIP(host) === 6) return 2;
  return isIP(host) === 4 ? 0 : 1;
}
