/**
 * Wraps libp2p's private network (@libp2p/pnet) to bound the memory of its cipher. `xsalsa20` 1.2.0
 * shares 640 KiB of WebAssembly memory between all connections of a process, and growing it is
 * fatal. Each growth detaches the other ciphers' views, so each of them grows it again, until the
 * 64 MiB limit throws in a socket event and ends the process.
 *
 * The memory grows when a chunk exceeds the free space, and @libp2p/pnet leaks 128 bytes of it per
 * connection. This wrapper therefore limits the chunk size and frees the ciphers when a connection
 * closes, so that CONNECTIONS_MAX connections fit.
 */
import { preSharedKey, type ProtectorComponents } from '@libp2p/pnet';
import type { AbortOptions, ConnectionProtector, MultiaddrConnection } from '@libp2p/interface';
import { bareAddress, isRelayed } from './addresses.ts';
import { watchForOtherKey, watchForOtherProgram } from './handshake-start.ts';
import { CIPHER_CHUNK_BYTES, KNOWN_PEERS_MAX } from './limits.ts';
import { withSecondKey, type Cipher, type Ciphers } from './second-key.ts';

interface ConnectionFields extends Ciphers {
  maxMessageSize?: number;
}

/** The type of the progress event that a dial reports when its socket has connected. */
export const SOCKET_OPEN = 'skein:socket-open';
/** The type of the progress event that a dial reports when the response is not that of a node. */
export const OTHER_PROGRAM = 'skein:other-program';

/** @param psk The content of a swarm key file. */
export function privateNetwork(
  psk: Uint8Array,
): (components?: ProtectorComponents) => ConnectionProtector {
  const create = preSharedKey({ psk });
  return () => {
    const protector = create();
    return {
      protect: async (connection, options) =>
        bounded((await protector.protect(connection, options)) as MultiaddrConnection),
    };
  };
}

/** A private network whose key can be rotated. Each key is the content of a swarm key file. */
export class PrivateNetwork implements ConnectionProtector {
  /** Called with the remote multiaddr when a node with another key dials this one. */
  onOtherKey: ((address: string) => void) | undefined;
  #current: Uint8Array;
  #next: Uint8Array | undefined;
  /** The addresses whose next dial uses the next key, because their last one used the current. */
  readonly #triedCurrent = new Set<string>();
  readonly #open = new Set<MultiaddrConnection>();

  constructor(psk: Uint8Array) {
    this.#current = psk;
  }

  setKeys(current: Uint8Array, next?: Uint8Array): void {
    this.#current = current;
    this.#next = next;
    this.#triedCurrent.clear();
  }

  /** Closes all connections except those with these remote multiaddrs. */
  closeAllBut(addresses: readonly string[]): void {
    const kept = new Set(addresses.map(bareAddress));
    for (const connection of this.#open)
      if (!kept.has(bareAddress(connection.remoteAddr.toString())))
        connection.abort(new Error('the cluster key was rotated'));
  }

  async protect(
    connection: MultiaddrConnection,
    options?: AbortOptions & { onProgress?(event: { readonly type: string }): void },
  ): Promise<MultiaddrConnection> {
    options?.onProgress?.({ type: SOCKET_OPEN });
    if (connection.status === 'open') this.#open.add(connection);
    connection.addEventListener('close', () => this.#open.delete(connection));
    const isInbound = connection.direction === 'inbound';
    if (isInbound) this.#watchInbound(connection);
    else watchForOtherProgram(connection, () => options?.onProgress?.({ type: OTHER_PROGRAM }));
    const psk = isInbound ? this.#current : this.#keyToDial(connection.remoteAddr.toString());
    const protect = (): Promise<MultiaddrConnection> =>
      privateNetwork(psk)().protect(connection, options) as Promise<MultiaddrConnection>;
    const second = isInbound ? this.#next : undefined;
    return second === undefined ? protect() : withSecondKey(connection, second, protect);
  }

  #watchInbound(connection: MultiaddrConnection): void {
    const address = connection.remoteAddr.toString();
    if (isRelayed(address)) return;
    const psks = this.#next === undefined ? [this.#current] : [this.#current, this.#next];
    watchForOtherKey(connection, psks, () => {
      this.onOtherKey?.(address);
      // The dialer would often wait for its timeout. The delay lets `bounded` see the close.
      setImmediate(() => connection.abort(new Error('the peer has another cluster key')));
    });
  }

  /** Alternates between the keys, because the peer may already have finished the rotation. */
  #keyToDial(address: string): Uint8Array {
    if (this.#next === undefined) return this.#current;
    if (this.#triedCurrent.delete(address)) return this.#next;
    if (this.#triedCurrent.size >= KNOWN_PEERS_MAX) this.#triedCurrent.clear();
    this.#triedCurrent.add(address);
    return this.#current;
  }
}

/**
 * Limits the size of outgoing chunks, and frees the connection's ciphers when it closes. Incoming
 * chunks need no limit, because sockets are read at most 64 KiB at a time.
 */
function bounded(encrypted: MultiaddrConnection): MultiaddrConnection {
  const fields = encrypted as unknown as ConnectionFields;
  fields.maxMessageSize = CIPHER_CHUNK_BYTES;
  encrypted.addEventListener('close', () => {
    for (const name of ['inboundXor', 'outboundXor'] as const) {
      const cipher = fields[name];
      if (cipher === freedCipher) continue;
      // Replace the freed cipher with a stub that discards any data arriving after the close.
      fields[name] = freedCipher;
      cipher.final();
    }
  });
  return encrypted;
}

const freedCipher: Cipher = { update: () => new Uint8Array(0), final() {} };
