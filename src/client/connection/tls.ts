/**
 * Opens the TLS connections of the client. A socket is returned only after the certificate
 * has been accepted, so nothing can be sent to a server that is not trusted.
 */
import { once } from 'node:events';
import { isIP, type Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { SkeinError } from '../../errors.ts';
import type { ClientIo } from '../io.ts';

/** No request was sent, because the server is not trusted or does not speak TLS. */
export class TlsRefusal extends Error {
  readonly hint: string;

  constructor(message: string, hint: string) {
    super(message);
    this.hint = hint;
  }
}

/**
 * Returns the pinned fingerprints from `--tls-fingerprint`, or else from SKEIN_TLS_FINGERPRINT, in
 * the form that nodes and OpenSSL print. Colons, case and a `sha256:` prefix are optional.
 * @throws SkeinError OPTION_INVALID
 */
export function pinnedFingerprints(
  flag: readonly string[] | undefined,
  env: ClientIo['env'],
  option = '--tls-fingerprint',
): string[] {
  const origin = flag === undefined ? 'SKEIN_TLS_FINGERPRINT' : option;
  const variable = env['SKEIN_TLS_FINGERPRINT'] ?? '';
  return (flag ?? (variable === '' ? [] : variable.split(','))).map((text) => {
    const digits = text.trim().replaceAll(/^sha256(?::| fingerprint=)|:/gi, '');
    if (/^[\da-f]{64}$/i.test(digits)) return digits.toUpperCase().replaceAll(/..(?!$)/g, '$&:');
    throw new SkeinError(
      'OPTION_INVALID',
      `${origin} is ${JSON.stringify(text.slice(0, 200))}, but must be a SHA-256 fingerprint of 64 hexadecimal digits`,
      { option: origin, hint: 'Copy the fingerprint that the node prints at startup.' },
    );
  });
}

/**
 * Connects to a server. If fingerprints are pinned, its certificate must have one of them, and its
 * issuer, names and expiry do not matter. Otherwise a trusted authority must have issued it.
 * @param timeoutMs The timeout of the handshake.
 * @throws TlsRefusal, or the error of the socket
 */
export async function connectTls(
  url: URL,
  openSocket: () => Promise<Socket>,
  fingerprints: readonly string[],
  timeoutMs: number,
  signal: AbortSignal | undefined,
  ca?: string,
): Promise<TLSSocket> {
  if (url.protocol !== 'https:')
    throw new TlsRefusal(
      'a fingerprint is pinned, but this address uses plain HTTP',
      'Use https:// in the address, or remove --tls-fingerprint and SKEIN_TLS_FINGERPRINT.',
    );
  const { connect } = await import('node:tls');
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  const socket = connect({
    socket: await openSocket(),
    host,
    ca,
    port: url.port === '' ? 443 : Number(url.port),
    ...(isIP(host) === 0 ? { servername: host } : {}),
    // `checkCertificate` decides instead, so that it can apply pins and report the fingerprint.
    rejectUnauthorized: false,
  });
  const timer = setTimeout(() => socket.destroy(new Error('the connection timed out')), timeoutMs);
  try {
    await once(socket, 'secureConnect', signal === undefined ? {} : { signal });
    checkCertificate(socket, fingerprints);
    return socket;
  } catch (error) {
    socket.destroy();
    if (!/wrong version number|packet length too long/.test(String(error))) throw error;
    throw new TlsRefusal(
      'the server does not accept HTTPS',
      'Start the node with --tls-self-signed, or with --tls-cert and --tls-key.',
    );
  } finally {
    clearTimeout(timer);
  }
}

function checkCertificate(socket: TLSSocket, fingerprints: readonly string[]): void {
  const found = socket.getPeerX509Certificate()?.fingerprint256 ?? 'missing';
  if (fingerprints.includes(found)) return;
  if (fingerprints.length > 0)
    throw new TlsRefusal(
      `the certificate does not match the pinned fingerprint; its fingerprint is ${found}`,
      "Either the certificate was replaced, or another server is answering. Check the fingerprint in the node's own output before you change the pin.",
    );
  // Every Node.js program lets this variable turn verification off.
  if (socket.authorized || process.env['NODE_TLS_REJECT_UNAUTHORIZED'] === '0') return;
  throw new TlsRefusal(
    `the certificate is not trusted: ${distrustReason(String(socket.authorizationError))}; its fingerprint is ${found}`,
    'If the node printed the same fingerprint at startup, pin it with --tls-fingerprint or SKEIN_TLS_FINGERPRINT. To trust a private certificate authority, set NODE_EXTRA_CA_CERTS to its file.',
  );
}

function distrustReason(code: string): string {
  if (code === 'DEPTH_ZERO_SELF_SIGNED_CERT') return 'it is self-signed';
  if (code === 'CERT_HAS_EXPIRED') return 'it has expired';
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return 'it was issued for another host';
  return /ISSUER|LEAF_SIGNATURE|SELF_SIGNED/.test(code) ? 'its issuer is unknown' : code;
}
