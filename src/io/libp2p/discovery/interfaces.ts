/**
 * Lists the current network interfaces. The result is not cached, because interfaces change at run
 * time.
 */
import { networkInterfaces } from 'node:os';

export interface NetworkInterface {
  readonly name: string;
  /** Whether this is a loopback interface. */
  readonly internal: boolean;
  readonly ip4: readonly string[];
  /** The IPv6 addresses, without their zone. */
  readonly ip6: readonly string[];
  /** The zone that follows `%` in a link-local address, or '' if the interface has no IPv6. */
  readonly zone: string;
  /**
   * The interface index, which changes when an interface is removed and added again under the same
   * name.
   */
  readonly index: number;
}

/** @param all The interfaces as reported by the system, which omits those that are down. */
export function listInterfaces(
  all = networkInterfaces(),
  platform = process.platform,
): NetworkInterface[] {
  return Object.entries(all).map(([name, addresses = []]) => {
    const ip6 = addresses.filter(({ family }) => family === 'IPv6');
    const index = ip6.find(({ scopeid }) => (scopeid ?? 0) > 0)?.scopeid ?? 0;
    return {
      name,
      internal: addresses.some(({ internal }) => internal),
      ip4: addresses.filter(({ family }) => family === 'IPv4').map(({ address }) => address),
      ip6: ip6.map(({ address }) => address.replace(/%.*$/, '')),
      zone: ip6.length === 0 ? '' : platform === 'win32' ? String(index) : name,
      index,
    };
  });
}
