/**
 * Sends an HTTP request to a receiver. It uses `node:http` because `fetch` refuses some ports. The body of the
 * reply is never read: it may be endless, and error pages often repeat the secret path.
 */
import http, { type IncomingMessage } from 'node:http';
import https from 'node:https';
import type { Credentials } from '../../../pipeline/text/notify-address.ts';
import type { SendFailure, SendResult } from '../../../ports/notifier.ts';
import { agentFor } from '../../../proxy/agent.ts';
import { NO_PROXY_ADVICE, withProxyBlamed } from '../../../proxy/proxy-error.ts';
import { mayBeFromProxy, routeTo, type Route } from '../../../proxy/route.ts';
import { VERSION } from '../../../version.ts';
import { connectionFailure } from './connection-failure.ts';

/** Client errors that may pass: Request Timeout, Too Early and Too Many Requests. */
const TEMPORARY_STATUSES: ReadonlySet<number> = new Set([408, 425, 429]);

export interface Post {
  readonly url: URL;
  readonly credentials: Credentials | undefined;
  readonly id: string;
  readonly body: object;
}

export function post(
  { url, credentials, id, body }: Post,
  signal: AbortSignal,
): Promise<SendResult> {
  const headers = {
    'content-type': 'application/json',
    'webhook-id': id,
    ...(credentials && { authorization: authorization(credentials) }),
  };
  return request(url, { method: 'POST', headers, body: JSON.stringify(body) }, signal);
}

export function get(url: URL, signal: AbortSignal): Promise<SendResult> {
  return request(url, { method: 'GET' }, signal);
}

interface Message {
  readonly method: string;
  readonly headers?: object;
  readonly body?: string;
}

async function request(url: URL, message: Message, signal: AbortSignal): Promise<SendResult> {
  const sent = await exchange(url, message, signal);
  if ('error' in sent) return sent;
  sent.reply.destroy();
  return resultOf(sent.reply, sent.route);
}

/**
 * Sends one request. The caller must read or destroy the reply.
 * @throws ProxyError if the proxy's setting is unusable
 */
export async function exchange(
  url: URL,
  { method, headers: given, body }: Message,
  signal: AbortSignal,
): Promise<SendFailure | { reply: IncomingMessage; route: Route }> {
  const headers = { 'user-agent': `skein/${VERSION}`, ...given };
  const route = await routeTo(url);
  const agent = agentFor(route, { signal });
  return new Promise((resolve) => {
    (url.protocol === 'https:' ? https : http)
      .request(url, { method, headers, signal, agent }, (reply) => resolve({ reply, route }))
      .on('error', (error) => resolve(connectionFailure(withProxyBlamed(route, error), route.via)))
      .end(body);
  });
}

/** A password without a user is a bearer token. */
function authorization({ user, password }: Credentials): string {
  return user === ''
    ? `Bearer ${password}`
    : `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`;
}

function resultOf({ statusCode: status = 0, headers }: IncomingMessage, route: Route): SendResult {
  if (status >= 200 && status < 300) return { type: 'delivered' };
  const isUnsure = mayBeFromProxy(route, status);
  const answer = `${status} ${http.STATUS_CODES[status] ?? ''}`.trim();
  const error = isUnsure
    ? `the request${route.via} failed with ${answer}; ${NO_PROXY_ADVICE}`
    : `the receiver answered ${answer}${route.via}`;
  if (status < 500 && !TEMPORARY_STATUSES.has(status) && !isUnsure)
    return { type: 'refused', error: `${error}; ${advice(status)}` };
  const afterMs = retryAfterMs(headers['retry-after'] ?? '');
  return { type: 'retry', error, ...(afterMs !== undefined && { afterMs }) };
}

function advice(status: number): string {
  if (status < 400) return 'redirects are not followed, so use the final address';
  if (status === 401 || status === 403) return 'check the token or password in the address';
  return 'check the address and its format';
}

/** Reads `Retry-After`, which is a number of seconds or a date. */
export function retryAfterMs(header: string): number | undefined {
  if (/^\d{1,9}$/.test(header)) return Number(header) * 1000;
  const at = header.endsWith(' GMT') ? Date.parse(header) : Number.NaN;
  return Number.isNaN(at) ? undefined : Math.max(0, at - Date.now());
}
