/** Words the failures of a proxy. It never quotes Node.js's messages, which name the server. */
import type { Route } from './route.ts';
import type { ProxySetting } from './settings.ts';

/** With a proxy, the only connection that Skein opens is the one to that proxy. */
const CONNECT_CODE = /^(?:ECONNREFUSED|ENOTFOUND|EAI_AGAIN|E(?:HOST|NET)UNREACH|ETIMEDOUT)$/;

export const NO_PROXY_ADVICE = 'to connect directly, add the host to no_proxy';

/** The proxy led to no server. The message names the proxy, but not its credentials or the server. */
export class ProxyError extends Error {}

interface AgentError {
  readonly code?: unknown;
  readonly statusCode?: number;
  readonly proxyTunnelTimeout?: number;
}

/** @param reason The proxy's HTTP status, or a predicate such as `timed out`. */
export function refusalOf({ shown }: ProxySetting, reason: number | string): ProxyError {
  const what = typeof reason === 'number' ? `answered ${reason}` : reason;
  const advice = reason === 407 ? 'check its user and password' : NO_PROXY_ADVICE;
  return new ProxyError(`${shown} ${what}; ${advice}`);
}

/**
 * Returns a ProxyError if a request failed at the proxy, and otherwise the error itself.
 * @param isCertain Whether the request was for the proxy alone.
 */
export function withProxyBlamed<Cause>(
  { proxy }: Route,
  error: Cause,
  isCertain = false,
): Cause | ProxyError {
  if (proxy === undefined || error instanceof ProxyError) return error;
  const { code, statusCode, proxyTunnelTimeout } = error as AgentError;
  if (code === 'ERR_PROXY_TUNNEL')
    return refusalOf(proxy, statusCode ?? (proxyTunnelTimeout ? 'timed out' : 'opened no tunnel'));
  if (!isCertain && !CONNECT_CODE.test(String(code))) return error;
  return refusalOf(proxy, `cannot be reached (${String(code)})`);
}
