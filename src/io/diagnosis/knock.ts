/** Finds out what is at a TCP address, without the cluster key. */
import { readFileSync } from 'node:fs';
import { connect, isIP } from 'node:net';
import type { HostPort } from '../libp2p/addresses.ts';
import { resolveName } from '../libp2p/discovery/resolve-name.ts';
import { tryOr } from '../../errors.ts';

export type KnockFailure =
  /** The DNS name has no address. */
  | 'unresolved'
  /** No host has this address, or there is no route to it. */
  | 'no-host'
  /** The host is on the local network, but its port does not respond or is prohibited. */
  | 'blocked'
  /** Nothing responded. A firewall and a missing host look the same from behind a router. */
  | 'silent'
  /** This host's own firewall forbids the connection. */
  | 'forbidden'
  | 'refused'
  /** The port accepted the connection, but sent nothing. */
  | 'mute'
  /** The port belongs to another program, or to a node's HTTP server. */
  | 'other-program'
  /** The certificate of a `wss://` address is not trusted, has expired or is for another name. */
  | 'certificate'
  /** The proxy at a WebSocket address cannot reach the node. */
  | 'bad-gateway'
  /** The server at a WebSocket address did not open a WebSocket. */
  | 'no-websocket';

/** This exceeds the 3 s after which Linux gives up looking for a host on the local network. */
export const KNOCK_MS = 5000;
/** A node opens every connection with a random nonce of this size. */
const NONCE_BYTES = 24;
const ADDRESSES_MAX = 4;

/** Returns the IP address at which a node responded, or the failure. */
export async function knock(
  place: HostPort,
): Promise<HostPort | { readonly failure: KnockFailure }> {
  const places = isIP(place.host) === 0 ? await resolved(place) : [place];
  const failures = await Promise.all(places.map(knockAt));
  return places[failures.indexOf(undefined)] ?? { failure: failures[0] ?? 'unresolved' };
}

async function resolved(place: HostPort): Promise<HostPort[]> {
  const places = await resolveName(place).catch(() => []);
  return places.toSorted((a, b) => isIP(a.host) - isIP(b.host)).slice(0, ADDRESSES_MAX);
}

function knockAt({ host, port }: HostPort): Promise<KnockFailure | undefined> {
  return new Promise((resolve) => {
    let isConnected = false;
    let received = Buffer.alloc(0);
    const socket = connect({ host, port, timeout: KNOCK_MS }, () => {
      isConnected = true;
      // A node takes this for a nonce, and an HTTP server responds with an error in plain text.
      socket.write(Buffer.alloc(NONCE_BYTES));
    });
    const end = (failure: KnockFailure | undefined): void => {
      socket.destroy();
      resolve(failure);
    };
    socket.on('data', (bytes: Buffer) => {
      received = Buffer.concat([received, bytes]);
      if (received.length < NONCE_BYTES) return;
      end(
        received.subarray(0, NONCE_BYTES).some((byte) => byte > 127) ? undefined : 'other-program',
      );
    });
    socket.on('end', () => end('other-program'));
    socket.on('timeout', () => {
      if (isConnected) end(received.length === 0 ? 'mute' : 'other-program');
      else end(isNeighbour(host) ? 'blocked' : 'silent');
    });
    socket.on('error', ({ code }: NodeJS.ErrnoException) => {
      if (isConnected) end('other-program');
      else if (code === 'ECONNREFUSED') end('refused');
      else if (code === 'EPERM') end('forbidden');
      // A firewall that rejects a connection causes the same error as a missing host, except that
      // IPv6 reports it as EACCES.
      else end(code === 'EACCES' || isNeighbour(host) ? 'blocked' : 'no-host');
    });
  });
}

/** Returns whether the host has responded to ARP, which firewalls do not filter. Linux only. */
function isNeighbour(host: string): boolean {
  const complete = 0x2;
  return tryOr(() => readFileSync('/proc/net/arp', 'utf8'), '')
    .split('\n')
    .map((row) => row.split(/\s+/))
    .some(([address, , flags]) => address === host && (Number(flags) & complete) !== 0);
}
