/** Calls the API of a forge. It follows no redirect or link, so the token goes nowhere else. */
import { createHash } from 'node:crypto';
import { STATUS_CODES, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import { tryOr } from '../../../../errors.ts';
import type { SendFailure } from '../../../../ports/notifier.ts';
import { mayBeFromProxy } from '../../../../proxy/route.ts';
import type { Forge } from '../../../../records/automation/repository.ts';
import type { Json } from '../../../../records/json.ts';
import { connectionFailure } from '../../../notifications/io/connection-failure.ts';
import { exchange, retryAfterMs } from '../../../notifications/io/post.ts';
import { fieldOf } from '../../../triggers/io/webhooks/read-delivery.ts';
import { RATE_LIMIT_DEFAULT_MS, RATE_LIMIT_MS_MAX, REPLY_BYTES_MAX } from './limits.ts';

const QUOTED_LENGTH_MAX = 200;

export interface ForgeAccess {
  readonly forge: Forge;
  /** It is '' for anonymous requests. */
  readonly token: string;
  readonly signal: AbortSignal;
  /** It is called for each request that the forge has answered. */
  readonly onReply?: ((reply: ForgeReply) => void) | undefined;
}

export interface ForgeReply {
  /** It is 0 if there was no answer. */
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly json?: Json | undefined;
  readonly failure?: SendFailure;
}

/** When each rate-limited account may send again, in monotonic ms. Polls and statuses share it. */
const limitedUntil = new Map<string, number>();

export function accountOf({ forge, token }: ForgeAccess): string {
  return createHash('sha256').update(`${forge.api} ${token}`).digest('hex');
}

/**
 * Sends a POST if there is a body, and otherwise a GET. It never rejects.
 * @param path The path below the repository, or '' for the repository's own record.
 */
export async function request(
  access: ForgeAccess,
  path: string,
  { body, etag }: { readonly body?: object; readonly etag?: string | undefined } = {},
): Promise<ForgeReply> {
  const { forge, signal } = access;
  const account = accountOf(access);
  const waitMs = Math.ceil((limitedUntil.get(account) ?? 0) - performance.now());
  if (waitMs > 0) return unanswered(rateLimit(waitMs));
  limitedUntil.delete(account);
  const token = access.token.trim();
  if (/[^!-~]/.test(token))
    return unanswered({ type: 'retry', error: 'the token must be one word of ASCII characters' });
  const project = encodeURIComponent(forge.project);
  const root =
    forge.kind === 'gitlab' ? `projects/${project}` : `repos/${project.replace('%2F', '/')}`;
  const headers = {
    accept: forge.kind === 'github' ? 'application/vnd.github+json' : 'application/json',
    ...(token !== '' && { authorization: `Bearer ${token}` }),
    ...(etag !== undefined && { 'if-none-match': etag }),
    ...(body && { 'content-type': 'application/json' }),
  };
  const message = body ? { method: 'POST', body: JSON.stringify(body) } : { method: 'GET' };
  try {
    const url = new URL(`${forge.api}/${root}${path && `/${path}`}`);
    const sent = await exchange(url, { ...message, headers }, signal);
    if ('error' in sent) return unanswered(sent);
    const status = sent.reply.statusCode ?? 0;
    const reply = { status, headers: sent.reply.headers, json: await readJson(sent.reply) };
    access.onReply?.(reply);
    const said = explanation(reply.json, token);
    const pauseMs = requestedPauseMs(reply, said);
    if (pauseMs > 0) limitedUntil.set(account, performance.now() + pauseMs);
    if (status < 300 || (status === 304 && etag !== undefined)) return reply;
    if (pauseMs > 0 && status < 500) return { ...reply, failure: rateLimit(pauseMs) };
    const from = mayBeFromProxy(sent.route, status) ? 'the forge or the proxy' : 'the forge';
    const answer = `${status} ${STATUS_CODES[status] ?? ''}`.trim();
    const error = `${from} answered ${answer}${sent.route.via}${said && ` (${said})`}${advice(status)}`;
    // Anything but a fault of the request itself can be repaired, as with a new token.
    const type = status === 400 || status === 422 ? 'refused' : 'retry';
    return { ...reply, failure: { type, error, ...(pauseMs > 0 && { afterMs: pauseMs }) } };
  } catch (error) {
    return unanswered(connectionFailure(error));
  }
}

function unanswered(failure: SendFailure): ForgeReply {
  return { status: 0, headers: {}, failure };
}

function rateLimit(afterMs: number): SendFailure {
  return { type: 'retry', error: "the forge's rate limit is reached", afterMs };
}

/** Returns undefined if the body is too large or not JSON. */
async function readJson(reply: IncomingMessage): Promise<Json | undefined> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of reply as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > REPLY_BYTES_MAX) return undefined;
    chunks.push(chunk);
  }
  return tryOr(() => JSON.parse(Buffer.concat(chunks).toString()) as Json, undefined);
}

/** Returns the forge's own words for an error. Gitea quotes a token that it does not know. */
function explanation(json: Json | undefined, token: string): string {
  const said = ['errors.0.message', 'message', 'error']
    .map((at) => fieldOf(json, at))
    .find(Boolean);
  const text = typeof said === 'object' ? JSON.stringify(said) : String(said ?? '');
  const masked = token === '' ? text : text.replaceAll(token, '***');
  return masked
    .slice(0, QUOTED_LENGTH_MAX)
    .replaceAll(/\p{C}+/gu, ' ')
    .trim();
}

/** Returns how long the forge wants no request, or 0. A successful request may use up the limit. */
function requestedPauseMs({ status, headers }: ForgeReply, said: string): number {
  const limit = (name: string): number =>
    Number(headers[`x-ratelimit-${name}`] ?? headers[`ratelimit-${name}`]);
  // The reset is a time on the forge's clock, in seconds.
  const resetMs = limit('reset') * 1000 - (Date.parse(headers.date ?? '') || Date.now());
  const namedMs = Math.max(
    retryAfterMs(headers['retry-after'] ?? '') ?? 0,
    limit('remaining') === 0 && resetMs >= 0 ? resetMs + 1000 : 0,
  );
  const isLimited = status === 429 || (status === 403 && /rate limit/i.test(said));
  return Math.min(namedMs, RATE_LIMIT_MS_MAX) || (isLimited ? RATE_LIMIT_DEFAULT_MS : 0);
}

function advice(status: number): string {
  if (status < 400) return "; redirects are not followed, so use the repository's current URL";
  if (status === 401 || status === 403) return '; check the token and its permissions';
  return status === 404
    ? "; check the API's URL, and that the token has access to the repository"
    : '';
}
