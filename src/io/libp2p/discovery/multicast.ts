/**
 * Sends and receives datagrams on the mDNS multicast groups, over IPv4 and IPv6. The system sends a
 * multicast packet on only one interface, so each packet is sent on every interface in turn.
 */
import { createSocket, type Socket } from 'node:dgram';
import type { NetworkInterface } from './interfaces.ts';
import { MDNS_INTERFACES_MAX, MDNS_PORT } from '../limits.ts';

export type Family = 4 | 6;

/** Returns the packet for an interface, or undefined to send none there. */
export type BytesFor = (iface: NetworkInterface, family: Family) => Uint8Array | undefined;

interface Group {
  readonly family: Family;
  readonly address: string;
  /**
   * Returns the identifier that socket calls need for an interface, or undefined if it has no
   * address of this family.
   */
  readonly interfaceId: (iface: NetworkInterface) => string | undefined;
}

const groups: readonly Group[] = [
  { family: 4, address: '224.0.0.251', interfaceId: (iface) => iface.ip4[0] },
  {
    family: 6,
    address: 'ff02::fb',
    interfaceId: (iface) => (iface.zone === '' ? undefined : `::%${iface.zone}`),
  },
];

export interface MulticastInit {
  /** @param host The sender's IP address. A link-local IPv6 address ends with `%` and its zone. */
  readonly received: (bytes: Uint8Array, host: string) => void;
}

interface Opened {
  /**
   * Identifies the network interfaces on which the socket has joined the multicast group. It is
   * compared to detect changes.
   */
  readonly interfacesKey: string;
  readonly socket: Promise<Socket>;
}

export class Multicast {
  readonly #init: MulticastInit;
  readonly #opened = new Map<Family, Opened>();
  /** Serialises sends, because the outgoing interface is a socket option. */
  #last: Promise<unknown> = Promise.resolve();
  #closed = false;

  constructor(init: MulticastInit) {
    this.#init = init;
  }

  /**
   * Sends the result of `bytesFor` on each interface, and listens on all of them from then on.
   * @returns The error if every send failed, otherwise undefined. Having no network is not an
   * error.
   */
  send(interfaces: readonly NetworkInterface[], bytesFor: BytesFor): Promise<Error | undefined> {
    const sent = this.#last.then(() => this.#send(interfaces, bytesFor));
    this.#last = sent;
    return sent;
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#last;
    await Promise.all([...this.#opened.values()].map(closeOpened));
    this.#opened.clear();
  }

  async #send(
    interfaces: readonly NetworkInterface[],
    bytesFor: BytesFor,
  ): Promise<Error | undefined> {
    const failures: Error[] = [];
    let sent = 0;
    for (const group of groups) {
      const usable = interfaces
        .filter((iface) => group.interfaceId(iface) !== undefined)
        .slice(0, MDNS_INTERFACES_MAX);
      const external = usable.filter(({ internal }) => !internal);
      for (const iface of external.length > 0 ? external : usable) {
        if (this.#closed) return undefined;
        try {
          const socket = await this.#socketOf(group, usable);
          const bytes = bytesFor(iface, group.family);
          if (bytes === undefined) continue;
          socket.setMulticastInterface(group.interfaceId(iface)!);
          await sendTo(socket, group.address, bytes);
          sent += 1;
        } catch (error) {
          if (!iface.internal) failures.push(error as Error);
        }
      }
    }
    return sent > 0 ? undefined : failures[0];
  }

  /**
   * Returns the socket for a multicast group. A new socket is opened whenever the network
   * interfaces change, because a socket cannot drop its membership on an interface that no longer
   * exists.
   */
  #socketOf(group: Group, usable: readonly NetworkInterface[]): Promise<Socket> {
    const interfacesKey = JSON.stringify(
      usable.map((iface) => [iface.index, group.interfaceId(iface)]),
    );
    const before = this.#opened.get(group.family);
    if (before?.interfacesKey === interfacesKey) return before.socket;
    if (before !== undefined) void closeOpened(before);
    const socket = this.#open(group, usable);
    this.#opened.set(group.family, { interfacesKey, socket });
    return socket;
  }

  #open(
    { family, address, interfaceId }: Group,
    usable: readonly NetworkInterface[],
  ): Promise<Socket> {
    const opened = new Promise<Socket>((resolve, reject) => {
      const socket = createSocket({
        type: family === 4 ? 'udp4' : 'udp6',
        reuseAddr: true,
        ipv6Only: family === 6,
      });
      socket.on('error', (error) => {
        reject(error);
        if (this.#opened.get(family)?.socket === opened) this.#opened.delete(family);
        void closeSocket(socket);
      });
      socket.on('message', (bytes, from) => this.#init.received(bytes, from.address));
      socket.bind(MDNS_PORT, () => {
        socket.setMulticastTTL(255);
        socket.setMulticastLoopback(true);
        for (const iface of usable) join(socket, address, interfaceId(iface)!);
        resolve(socket);
      });
    });
    return opened;
  }
}

/** Joins a multicast group. Failure on one interface, such as a VPN, does not affect the others. */
function join(socket: Socket, group: string, interfaceId: string): void {
  try {
    socket.addMembership(group, interfaceId);
  } catch {
    // Queries are still sent on this interface, and responses may arrive on another.
  }
}

function sendTo(socket: Socket, group: string, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    socket.send(bytes, MDNS_PORT, group, (error) => (error === null ? resolve() : reject(error)));
  });
}

async function closeOpened({ socket }: Opened): Promise<void> {
  const opened = await socket.catch(() => undefined);
  if (opened !== undefined) await closeSocket(opened);
}

function closeSocket(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    try {
      socket.close(resolve);
    } catch {
      // An earlier error has already closed the socket.
      resolve();
    }
  });
}
