/** Describes a failed connection by its error code alone, because messages may quote the address. */
import type { SendFailure } from '../../../ports/notifier.ts';
import { ProxyError } from '../../../proxy/proxy-error.ts';

const reasons: readonly (readonly [RegExp, string])[] = [
  [/^ECONNREFUSED$/, 'the connection was refused'],
  [/^(?:ENOTFOUND|EAI_AGAIN)$/, 'the host name was not found'],
  [/^E(?:HOST|NET)UNREACH$/, 'the host is unreachable'],
  [/^ETIMEDOUT$/, 'the connection timed out'],
  [/^(?:ECONNRESET|EPIPE|ECONNECTION)$/, 'the receiver closed the connection'],
  [/^CERT_HAS_EXPIRED$/, "the receiver's certificate has expired"],
  [/ALTNAME/, "the receiver's certificate is for another host"],
  [
    /CERT|LEAF_SIGNATURE/,
    "the receiver's certificate is not trusted; for a private CA, start the nodes with NODE_EXTRA_CA_CERTS",
  ],
  [/^(?:EPROTO$|ERR_SSL)/, 'the TLS handshake failed; check the scheme and the port'],
  [/^(?:HPE_|EPROTOCOL$)/, 'the receiver speaks another protocol; check the scheme and the port'],
];

/** @param via The `via` of the connection's route. */
export function connectionFailure(error: unknown, via = ''): SendFailure {
  if (error instanceof ProxyError) return { type: 'retry', error: error.message };
  const { code } = (error ?? {}) as { readonly code?: unknown };
  if (typeof code !== 'string') return { type: 'retry', error: `the connection failed${via}` };
  const reason =
    reasons.find(([pattern]) => pattern.test(code))?.[1] ?? `the connection failed (${code})`;
  return { type: 'retry', error: via === '' ? reason : `${reason}; connected${via}` };
}
