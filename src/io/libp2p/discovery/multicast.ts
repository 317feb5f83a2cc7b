/**
 * Sends and receives datagrams on the mDNS multicast groups, over IPv4 and IPv6. The system sends a
 * multicast packet on only one interface, so each packet is sent on every interface in turn.
 */
import { createSocket, type Socket } from 'node:dgram';
import type { NetworkInterface } from './interfaces.ts';
import { MDNS_INTERFACES_MAX, MDNS_PORT } from '../limits.ts';

export type Family = 4 | 6;

/** Returns the packet for an interface, or undefined to send none there. */
export type BytesFor = (card: NetworkInterface, family: Family) => Uint8Array | undefined;

interface Group {
  readonly family: Family;
  readonly address: string;
  /**
   * Returns the identifier that socket calls need for an interface, or undefined if it has no
   * address of this family.
   */
  readonly by: (card: NetworkInterface) => string | undefined;
}

const groups: readonly Group[] = [
  { family: 4, address: '224.0.0.251', by: (card) => card.ip4[0] },
  {
    family: 6,
    address: 'ff02::fb',
    by: (card) => (card.zone === '' ? undefined : `::%${card.zone}`),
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
  readonly cards: string;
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
  send(cards: readonly NetworkInterface[], bytesFor: BytesFor): Promise<Error | undefined> {
    const sent = this.#last.then(() => this.#send(cards, bytesFor));
    this.#last = sent;
    return sent;
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#last;
    await Promise.all([...this.#opened.values()].map(closed));
    this.#opened.clear();
  }

  async #send(cards: readonly NetworkInterface[], bytesFor: BytesFor): Promise<Error | undefined> {
    const failures: Error[] = [];
    let sent = 0;
    for (const group of groups) {
      const able = cards
        .filter((card) => group.by(card) !== undefined)
        .slice(0, MDNS_INTERFACES_MAX);
      const away = able.filter(({ internal }) => !internal);
      for (const card of away.length > 0 ? away : able) {
        if (this.#closed) return undefined;
        try {
          const socket = await this.#socketOf(group, able);
          const bytes = bytesFor(card, group.family);
          if (bytes === undefined) continue;
          socket.setMulticastInterface(group.by(card)!);
          await sendTo(socket, group.address, bytes);
          sent += 1;
        } catch (error) {
          if (!card.internal) failures.push(error as Error);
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
  #socketOf(group: Group, able: readonly NetworkInterface[]): Promise<Socket> {
    const cards = JSON.stringify(able.map((card) => [card.index, group.by(card)]));
    const before = this.#opened.get(group.family);
    if (before?.cards === cards) return before.socket;
    if (before !== undefined) void closed(before);
    const socket = this.#open(group, able);
    this.#opened.set(group.family, { cards, socket });
    return socket;
  }

  #open({ family, address, by }: Group, able: readonly NetworkInterface[]): Promise<Socket> {
    const opened = new Promise<Socket>((resolve, reject) => {
      const socket = createSocket({
        type: family === 4 ? 'udp4' : 'udp6',
        reuseAddr: true,
        ipv6Only: family === 6,
      });
      socket.on('error', (error) => {
        reject(error);
        if (this.#opened.get(family)?.socket === opened) this.#opened.delete(family);
        void ended(socket);
      });
      socket.on('message', (bytes, from) => this.#init.received(bytes, from.address));
      socket.bind(MDNS_PORT, () => {
        socket.setMulticastTTL(255);
        socket.setMulticastLoopback(true);
        for (const card of able) join(socket, address, by(card)!);
        resolve(socket);
      });
    });
    return opened;
  }
}

/** Joins a multicast group. Failure on one interface, such as a VPN, does not affect the others. */
function join(socket: Socket, group: string, by: string): void {
  try {
    socket.addMembership(group, by);
  } catch {
    // Queries are still sent on this interface, and responses may arrive on another.
  }
}

function sendTo(socket: Socket, group: string, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    socket.send(bytes, MDNS_PORT, group, (error) => (error === null ? resolve() : reject(error)));
  });
}

async function closed({ socket }: Opened): Promise<void> {
  const opened = await socket.catch(() => undefined);
  if (opened !== undefined) await ended(opened);
}

function ended(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    try {
      socket.close(resolve);
    } catch {
      // An earlier error has already closed the socket.
      resolve();
    }
  });
}
