/** Chooses the one route to a server. If that route fails, no other is tried. */
import type { LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';
import type { LookupFunction } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { hostAndPort, isPrivateAddress, proxyFor, type ProxySetting } from './settings.ts';

/** Behind a proxy, outside names often do not resolve, or fail only after a long timeout. */
const LOOKUP_MS = 1000;
/** A lookup in `.local` may wait five seconds for an IPv6 address that the host does not have. */
const MULTICAST_LOOKUP_MS = 6000;

export interface Route {
  readonly target: URL;
  /** It is undefined for a direct connection. */
  readonly proxy?: ProxySetting;
  /** Holds a direct connection to the private addresses for which it was chosen. */
  readonly lookup?: LookupFunction;
  /** Text to append to an error, such as ` through the proxy …`. It is '' if no proxy applies. */
  readonly via: string;
}

/** The route is the proxy, unless the server is exempt or has only private addresses. */
export async function routeTo(target: URL): Promise<Route> {
  const proxy = proxyFor(target);
  if (proxy === undefined) return { target, via: '' };
  const addresses = await addressesOf(hostAndPort(target).host);
  if (addresses.length === 0 || !addresses.every(({ address }) => isPrivateAddress(address)))
    return { target, proxy, via: ` through ${proxy.shown}` };
  return { target, lookup: lookupOf(addresses), via: ' without the proxy' };
}

/** Whether a status may be the proxy's own, in which case the server has not refused the request. */
export function mayBeFromProxy({ proxy, target }: Route, status: number): boolean {
  const isForwarded = proxy !== undefined && target.protocol === 'http:';
  return isForwarded && ([401, 403, 407].includes(status) || status >= 500);
}

function addressesOf(host: string): Promise<LookupAddress[]> {
  const waitMs = /\.local\.?$/.test(host) ? MULTICAST_LOOKUP_MS : LOOKUP_MS;
  return Promise.race([
    lookup(host, { all: true }).catch(() => []),
    delay(waitMs, [], { ref: false }),
  ]);
}

function lookupOf(addresses: LookupAddress[]): LookupFunction {
  const { address, family } = addresses[0]!;
  return (_host, { all }, done) =>
    setImmediate(() => (all === true ? done(null, addresses) : done(null, address, family)));
}
