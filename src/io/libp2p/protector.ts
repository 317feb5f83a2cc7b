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
import type { ConnectionProtector, MultiaddrConnection } from '@libp2p/interface';
import { CIPHER_CHUNK_BYTES } from './limits.ts';

interface Cipher {
  update(bytes: Uint8Array): Uint8Array;
  final(): void;
}

interface BoxFields {
  maxMessageSize?: number;
  inboundXor: Cipher;
  outboundXor: Cipher;
}

/** @param psk The content of a swarm key file. */
export function privateNetwork(
  psk: Uint8Array,
): (components: ProtectorComponents) => ConnectionProtector {
  const create = preSharedKey({ psk });
  return () => {
    const protector = create();
    return {
      protect: async (connection, options) =>
        bounded((await protector.protect(connection, options)) as MultiaddrConnection),
    };
  };
}

/**
 * Limits the size of outgoing chunks, and frees the connection's ciphers when it closes. Incoming
 * chunks need no limit, because sockets are read at most 64 KiB at a time.
 */
function bounded(box: MultiaddrConnection): MultiaddrConnection {
  const fields = box as unknown as BoxFields;
  fields.maxMessageSize = CIPHER_CHUNK_BYTES;
  box.addEventListener('close', () => {
    for (const name of ['inboundXor', 'outboundXor'] as const) {
      const cipher = fields[name];
      if (cipher === spent) continue;
      // Replace the freed cipher with a stub that discards any data arriving after the close.
      fields[name] = spent;
      cipher.final();
    }
  });
  return box;
}

const spent: Cipher = { update: () => new Uint8Array(0), final() {} };
