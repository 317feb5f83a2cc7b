/** Finds this host's Wake-on-LAN address, and sends the "magic packet" that wakes another. */
import { createSocket } from 'node:dgram';
import { networkInterfaces } from 'node:os';
import { invalid } from '../../../options/values.ts';
import type { SendWakePacket } from '../../../ports/elastic.ts';
import type { WakeAddress } from '../../../records/automation/elastic.ts';

/** The discard port, which Wake-on-LAN uses by convention. */
const PORT = 9;
/** A packet is not acknowledged, so several copies are sent. */
const COPIES = 3;

type Interfaces = ReturnType<typeof networkInterfaces>;

interface Link extends WakeAddress {
  readonly name: string;
  readonly address: string;
  readonly broadcast: string;
}

/** Lists the IPv4 addresses of the interfaces that have a MAC address and can broadcast. */
function linksOf(interfaces: Interfaces): Link[] {
  return Object.entries(interfaces).flatMap(([name, entries = []]) =>
    entries.flatMap(({ family, internal, address, netmask, mac, cidr }): Link[] => {
      const bits = Number(cidr?.split('/')[1]);
      if (family !== 'IPv4' || internal || /^[0:]*$/.test(mac) || !(bits <= 30)) return [];
      const mask = netmask.split('.').map(Number);
      const base = address.split('.').map((part, at) => Number(part) & mask[at]!);
      const broadcast = base.map((part, at) => part | (255 - mask[at]!)).join('.');
      return [{ name, address, broadcast, mac, network: `${base.join('.')}/${bits}` }];
    }),
  );
}

/**
 * Returns the address of an interface. `auto` stands for the only one.
 * @throws SkeinError OPTION_INVALID
 */
export function wakeAddressOf(name: string, interfaces = networkInterfaces()): WakeAddress {
  const links = linksOf(interfaces);
  const names = [...new Set(links.map((link) => link.name))];
  const wanted = name === 'auto' && names.length === 1 ? names[0] : name;
  const found = links.find((link) => link.name === wanted);
  if (found !== undefined) return { mac: found.mac, network: found.network };
  const choice = names.length === 0 ? 'this host has none' : `choose one of ${names.join(', ')}`;
  throw invalid('--wake-on-lan', name, `a network interface with an IPv4 subnet; ${choice}`);
}

/** Broadcasts only into a subnet that this host is in. */
export const sendWakePacket: SendWakePacket = ({ mac, network }, done) => {
  const link = linksOf(networkInterfaces()).find((one) => one.network === network);
  if (link === undefined) return done(`this node has no address in ${network}`);
  const packet = Buffer.from('ff'.repeat(6) + mac.replaceAll(':', '').repeat(16), 'hex');
  const socket = createSocket('udp4');
  const finish = (error: Error | null): void => {
    socket.close();
    done(error?.message ?? '');
  };
  const send = (left: number): void =>
    socket.send(packet, PORT, link.broadcast, (error) =>
      error === null && left > 1 ? send(left - 1) : finish(error),
    );
  socket.once('error', finish).bind(0, link.address, () => {
    socket.setBroadcast(true);
    send(COPIES);
  });
};
