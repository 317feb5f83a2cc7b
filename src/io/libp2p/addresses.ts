/** Pure functions that parse, convert and merge multiaddr strings. */
import { isIP } from 'node:net';
import { multiaddr } from '@multiformats/multiaddr';
import { ADDRESSES_PER_PEER_MAX } from './limits.ts';

const LINK_LOCAL_IP6 = /^fe[89ab][\da-f]:/i;

/** The IP addresses and port on which a node listens. */
export interface Listening {
  readonly hosts: readonly string[];
  readonly port: number;
}

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/** Returns the host and TCP port of a multiaddr, or undefined if it has none or is malformed. */
export function hostPort(address: string): HostPort | undefined {
  const endpoint = endpointOf(address);
  return endpoint === undefined ? undefined : { host: endpoint.host, port: endpoint.port };
}

/**
 * Returns the host and TCP port of a multiaddr in the form that a socket needs. A link-local
 * address includes its zone, as in fe80::1%eth0.
 */
export function socketAddress(address: string): HostPort | undefined {
  const endpoint = endpointOf(address);
  if (endpoint === undefined) return undefined;
  const { host, port, zone } = endpoint;
  return { host: zone === '' ? host : `${host}%${zone}`, port };
}

interface Endpoint extends HostPort {
  /** The IPv6 zone (a local network interface), or '' if there is none. */
  readonly zone: string;
  /** Set for a WebSocket address. The path is '' or begins with a slash. */
  readonly webSocket?: { readonly isSecure: boolean; readonly path: string };
}

function endpointOf(address: string): Endpoint | undefined {
  try {
    const components = multiaddr(address).getComponents();
    const zone = components[0]?.name === 'ip6zone' ? (components.shift()?.value ?? '') : '';
    const [first, ...rest] = components;
    const port = Number(rest.find((component) => component.name === 'tcp')?.value);
    if (first?.value === undefined || !Number.isInteger(port) || port < 1) return undefined;
    const find = (...names: string[]): (typeof rest)[number] | undefined =>
      rest.find(({ name }) => names.includes(name));
    if (find('ws', 'wss') === undefined) return { host: first.value, port, zone };
    const webSocket = {
      isSecure: find('tls', 'wss') !== undefined,
      path: find('http-path')?.value ?? '',
    };
    return { host: first.value, port, zone, webSocket };
  } catch {
    return undefined;
  }
}

/** Returns the `ws://` or `wss://` URL of a WebSocket multiaddr, or undefined for any other. */
export function webSocketUrl(address: string): string | undefined {
  const endpoint = endpointOf(address);
  if (endpoint?.webSocket === undefined) return undefined;
  const { isSecure, path } = endpoint.webSocket;
  const port = endpoint.port === (isSecure ? 443 : 80) ? '' : `:${endpoint.port}`;
  return `${isSecure ? 'wss' : 'ws'}://${bracketed(endpoint.host)}${port}${path}`;
}

/**
 * Returns whether an address is certainly that of a proxy, because nodes serve neither TLS nor
 * paths on their p2p port. What happens at such an address says nothing about the node's process.
 */
export function isProxied(address: string): boolean {
  const webSocket = endpointOf(address)?.webSocket;
  return webSocket !== undefined && (webSocket.isSecure || webSocket.path !== '');
}

/** Returns whether this is the remote address of a connection that passes through a third node. */
export function isRelayed(address: string): boolean {
  return address.includes('/p2p-circuit');
}

/** Returns the WebSocket form of a TCP multiaddr. A URL cannot hold a link-local address. */
export function asWebSocket(address: string): string {
  return isLinkLocalIp6(address) ? address : address.replace(/\/tcp\/\d+/, '$&/ws');
}

/** Returns the peer ID at the end of a multiaddr, or ''. */
export function peerOf(address: string): string {
  return (
    multiaddr(address)
      .getComponents()
      .findLast((component) => component.name === 'p2p')?.value ?? ''
  );
}

/**
 * Returns `/ip4/…/tcp/…` and any WebSocket part without the peer ID, or undefined if this node
 * cannot dial the address.
 */
export function bareAddress(address: string): string | undefined {
  const endpoint = endpointOf(address);
  if (endpoint === undefined) return undefined;
  const tcp = withZone(addressAt(endpoint), endpoint.zone);
  if (endpoint.webSocket === undefined) return tcp;
  const { isSecure, path } = endpoint.webSocket;
  const at = path.length > 1 ? `/http-path/${encodeURIComponent(path.slice(1))}` : '';
  return `${tcp}${isSecure ? '/tls' : ''}/ws${at}`;
}

/** Returns the multiaddr for a host and port. The host may include a zone, as in fe80::1%eth0. */
export function addressAt({ host, port }: HostPort): string {
  const [bare = '', zone = ''] = host.split('%');
  const family = isIP(bare);
  const kind = family === 4 ? 'ip4' : family === 6 ? 'ip6' : 'dns';
  return withZone(`/${kind}/${bare}/tcp/${port}`, zone);
}

export function isLinkLocalIp6(address: string): boolean {
  return LINK_LOCAL_IP6.test(hostOf(address));
}

/**
 * @param address A multiaddr without a zone.
 * @param zone The zone to add, or '' for none.
 */
export function withZone(address: string, zone: string): string {
  return zone === '' ? address : `/ip6zone/${zone}${address}`;
}

/** Removes the IPv6 zone (an interface name such as eth0), which is meaningless on other hosts. */
export function withoutZone(address: string): string {
  return address.replace(/^\/ip6zone\/[^/]+/, '');
}

/**
 * Adds an IPv6 zone (a local interface) to each link-local address, which cannot be dialled without
 * one. If the list already has the same host with a zone, only that entry is kept. Otherwise the
 * address is repeated once for each of `zones`.
 */
export function inZones(addresses: readonly string[], zones: readonly string[]): string[] {
  const known = new Set(
    addresses.filter((address) => withoutZone(address) !== address).map(hostOf),
  );
  return addresses.flatMap((address) => {
    if (!isLinkLocalIp6(address) || withoutZone(address) !== address) return [address];
    return known.has(hostOf(address)) ? [] : zones.map((zone) => withZone(address, zone));
  });
}

/** Returns the multiaddrs of the link-local addresses in `own` on which the node listens. */
export function linkLocalAddresses(own: readonly string[], { hosts, port }: Listening): string[] {
  return own.filter(isLinkLocal).flatMap((host) => {
    const [kind, all] = isIP(host) === 4 ? ['ip4', '0.0.0.0'] : ['ip6', '::'];
    return hosts.includes(all) ? [`/${kind}/${host}/tcp/${port}`] : [];
  });
}

/**
 * Merges address lists, new addresses first, without duplicates and up to the limit. Addresses
 * without a host and port are dropped.
 */
export function mergedAddresses(known: readonly string[], seen: readonly string[]): string[] {
  const merged = new Set<string>();
  for (const address of [...seen, ...known]) {
    const bare = bareAddress(address);
    if (bare !== undefined && merged.size < ADDRESSES_PER_PEER_MAX) merged.add(bare);
  }
  return [...merged];
}

/** Returns a multiaddr as `host:port` or as a WebSocket URL, or undefined if it has no host. */
export function shortAddress(address: string): string | undefined {
  const endpoint = hostPort(address);
  if (endpoint === undefined) return undefined;
  return webSocketUrl(address) ?? `${bracketed(endpoint.host)}:${endpoint.port}`;
}

function bracketed(host: string): string {
  return isIP(host) === 6 ? `[${host}]` : host;
}

export function isLoopback(host: string): boolean {
  return host.startsWith('127.') || host === '::1' || host === 'localhost';
}

export function isLinkLocal(host: string): boolean {
  return host.startsWith('169.254.') || LINK_LOCAL_IP6.test(host);
}

export function hostOf(address: string): string {
  return hostPort(address)?.host ?? '';
}
