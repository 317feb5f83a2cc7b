/** The network cards of this machine, as they are at this moment: cables are plugged in, laptops wake up elsewhere. */
import { networkInterfaces } from 'node:os';

export interface Card {
  readonly name: string;
  /** Only this machine itself is behind it. */
  readonly internal: boolean;
  readonly ip4: readonly string[];
  /** Without their zone. */
  readonly ip6: readonly string[];
  /** What stands behind the `%` of an address that is known on one link only, '' without IPv6. */
  readonly zone: string;
  /** Differs when a card was taken out and is back under its name. */
  readonly index: number;
}

/** @param all as the system tells them. Cards that are off or have no cable are not among them. */
export function networkCards(all = networkInterfaces(), platform = process.platform): Card[] {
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
