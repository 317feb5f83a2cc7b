/**
 * Datagrams to and from the group of multicast DNS, over IPv4 and IPv6. The system sends what goes to a group by one
 * network card of its choice, so each packet is sent by every card in turn.
 */
import { createSocket, type Socket } from 'node:dgram';
import type { Card } from './interfaces.ts';
import { MDNS_CARDS_MAX, MDNS_PORT } from '../limits.ts';

export type Family = 4 | 6;

interface Group {
  readonly family: Family;
  readonly address: string;
  /** How the system wants the card to be named; undefined: it has no address of this family. */
  readonly by: (card: Card) => string | undefined;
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
  /** @param zone of the card by which it came, '' over IPv4. */
  readonly received: (bytes: Uint8Array, zone: string) => void;
}

interface Opened {
  /** Cards whose group it has joined. */
  readonly cards: string;
  readonly socket: Promise<Socket>;
}

export class Multicast {
  readonly #init: MulticastInit;
  readonly #opened = new Map<Family, Opened>();
  /** One packet after the other, since the card is a setting of the socket. */
  #last: Promise<unknown> = Promise.resolve();
  #closed = false;

  constructor(init: MulticastInit) {
    this.#init = init;
  }

  /**
   * Sends by each card what `bytesFor` says, and listens on all of them from then on.
   * @returns why nothing could be sent at all, or undefined. A machine without a network has no such reason.
   */
  send(
    cards: readonly Card[],
    bytesFor: (card: Card, family: Family) => Uint8Array,
  ): Promise<Error | undefined> {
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

  async #send(
    cards: readonly Card[],
    bytesFor: (card: Card, family: Family) => Uint8Array,
  ): Promise<Error | undefined> {
    const failures: Error[] = [];
    let sent = 0;
    for (const group of groups) {
      const able = cards.filter((card) => group.by(card) !== undefined).slice(0, MDNS_CARDS_MAX);
      const away = able.filter(({ internal }) => !internal);
      for (const card of away.length > 0 ? away : able) {
        if (this.#closed) return undefined;
        try {
          const socket = await this.#socketOf(group, able);
          socket.setMulticastInterface(group.by(card)!);
          await sendTo(socket, group.address, bytesFor(card, group.family));
          sent += 1;
        } catch (error) {
          if (!card.internal) failures.push(error as Error);
        }
      }
    }
    return sent > 0 ? undefined : failures[0];
  }

  /** A new one when the cards have changed: no system lets a socket leave the group of a card that is gone. */
  #socketOf(group: Group, able: readonly Card[]): Promise<Socket> {
    const cards = JSON.stringify(able.map((card) => [card.index, group.by(card)]));
    const before = this.#opened.get(group.family);
    if (before?.cards === cards) return before.socket;
    if (before !== undefined) void closed(before);
    const socket = this.#open(group, able);
    this.#opened.set(group.family, { cards, socket });
    return socket;
  }

  #open({ family, address, by }: Group, able: readonly Card[]): Promise<Socket> {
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
      socket.on('message', (bytes, from) =>
        this.#init.received(bytes, from.address.split('%')[1] ?? ''),
      );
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

/** A card that cannot, such as one of a VPN, keeps nobody from hearing the others. */
function join(socket: Socket, group: string, by: string): void {
  try {
    socket.addMembership(group, by);
  } catch {
    // Others are still asked by this card, and may answer by another one.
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
      // It was closed by an error before.
      resolve();
    }
  });
}
