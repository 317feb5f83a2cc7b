/**
 * Tells a node from another program by the first bytes of a connection. Both nodes send a random
 * nonce. The dialer then sends a fixed proposal, encrypted with its cluster key, and waits. Anyone
 * can imitate this, so the result never admits a peer. It is used for advice, and to close an
 * inbound connection with another key early.
 */
import type { MultiaddrConnection, StreamMessageEvent } from '@libp2p/interface';
import xsalsa20 from 'xsalsa20';

export const NONCE_BYTES = 24;
export const HEADER = Buffer.from('\x13/multistream/1.0.0\n');
const PROPOSAL_BYTES = HEADER.length + '\x07/noise\n'.length;
const ASCII_MAX = 127;

/** @param psk The content of a swarm key file. */
export function cipherKeyOf(psk: Uint8Array): Buffer {
  return Buffer.from(new TextDecoder().decode(psk).split('\n')[2] ?? '', 'hex');
}

/** Calls `found` if the program that accepted an outbound connection is not a node. */
export function watchForOtherProgram(connection: MultiaddrConnection, found: () => void): void {
  watchStart(connection, NONCE_BYTES, (start) => {
    if (start.length !== NONCE_BYTES || !looksRandom(start)) found();
  });
}

/** Calls `found` if an inbound connection comes from a node that has none of these keys. */
export function watchForOtherKey(
  connection: MultiaddrConnection,
  psks: readonly Uint8Array[],
  found: () => void,
): void {
  watchStart(connection, NONCE_BYTES + PROPOSAL_BYTES, (start) => {
    const nonce = start.subarray(0, NONCE_BYTES);
    const proposal = start.subarray(NONCE_BYTES);
    const isNode = proposal.length === PROPOSAL_BYTES && [nonce, proposal].every(looksRandom);
    if (isNode && !psks.some((psk) => isEncryptedWith(psk, nonce, proposal))) found();
  });
}

function isEncryptedWith(psk: Uint8Array, nonce: Uint8Array, proposal: Uint8Array): boolean {
  const cipher = xsalsa20(nonce, cipherKeyOf(psk));
  const isHeader = HEADER.equals(cipher.update(proposal.subarray(0, HEADER.length)));
  cipher.final();
  return isHeader;
}

/** Rules out text, and the padded headers of binary protocols. */
function looksRandom(bytes: Uint8Array): boolean {
  return bytes.some((byte) => byte > ASCII_MAX) && new Set(bytes).size > bytes.length / 2;
}

/** Passes on all that has arrived, once that is at least `length` bytes. It consumes nothing. */
function watchStart(
  connection: MultiaddrConnection,
  length: number,
  done: (start: Buffer) => void,
): void {
  let received = Buffer.alloc(0);
  const receive = ({ data }: StreamMessageEvent): void => {
    received = Buffer.concat([received, data.subarray()]);
    if (received.length < length) return;
    connection.removeEventListener('message', receive);
    done(received);
  };
  connection.addEventListener('message', receive);
}
