/**
 * Lets an inbound connection use a second key during a key rotation. @libp2p/pnet takes one key,
 * and its handshake does not say which key the dialer has. But the dialer always speaks first, and
 * always sends the same header, so decrypting that header reveals its key.
 */
import type { MultiaddrConnection, StreamMessageEvent } from '@libp2p/interface';
import type { AbstractMultiaddrConnection } from '@libp2p/utils';
import xsalsa20 from 'xsalsa20';
import { cipherKeyOf, HEADER, NONCE_BYTES } from './handshake-start.ts';

export interface Cipher {
  update(bytes: Uint8Array): Uint8Array;
  final(): void;
}

/** The private fields of a connection that @libp2p/pnet protects. */
export interface Ciphers {
  inboundXor: Cipher;
  outboundXor: Cipher;
}

/**
 * @param psk The content of the second key's swarm key file.
 * @param protect Protects `connection` with the first key.
 */
export async function withSecondKey(
  connection: MultiaddrConnection,
  psk: Uint8Array,
  protect: () => Promise<MultiaddrConnection>,
): Promise<MultiaddrConnection> {
  const nonces = watchNonces(connection);
  const encrypted = await protect();
  const ciphers = encrypted as unknown as Ciphers;
  const key = cipherKeyOf(psk);
  const first = ciphers.inboundXor;
  let received = Buffer.alloc(0);
  ciphers.inboundXor = {
    final: () => first.final(),
    update(bytes) {
      received = Buffer.concat([received, bytes]);
      if (received.length < HEADER.length) return new Uint8Array(0);
      const second = xsalsa20(nonces.remote, key);
      const plaintext = second.update(received);
      if (!HEADER.equals(plaintext.subarray(0, HEADER.length))) {
        second.final();
        ciphers.inboundXor = first;
        return first.update(received);
      }
      first.final();
      ciphers.outboundXor.final();
      ciphers.inboundXor = second;
      ciphers.outboundXor = xsalsa20(nonces.local, key);
      return plaintext;
    },
  };
  if (readStatusOf(connection) === 'paused') connection.resume();
  return encrypted;
}

/**
 * Records the nonces that both sides send first. The connection is paused after the remote nonce,
 * so that nothing is decrypted before the ciphers have been replaced.
 */
function watchNonces(connection: MultiaddrConnection): { local: Uint8Array; remote: Uint8Array } {
  const nonces = { local: Buffer.alloc(0), remote: Buffer.alloc(0) };
  const send = connection.send.bind(connection);
  connection.send = (data) => {
    connection.send = send;
    nonces.local = Buffer.from(data.subarray());
    return send(data);
  };
  const receive = ({ data }: StreamMessageEvent): void => {
    nonces.remote = Buffer.concat([nonces.remote, data.subarray()]).subarray(0, NONCE_BYTES);
    if (nonces.remote.length < NONCE_BYTES) return;
    connection.removeEventListener('message', receive);
    if (readStatusOf(connection) === 'readable') connection.pause();
  };
  connection.addEventListener('message', receive);
  return nonces;
}

/** A connection that is closing cannot be paused or resumed. */
function readStatusOf(connection: MultiaddrConnection): string {
  return (connection as AbstractMultiaddrConnection).readStatus;
}
