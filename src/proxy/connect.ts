/**
 * Connects to a server for which a proxy is set. The variables are often set on hosts that reach
 * their own network only directly, and NO_PROXY rarely lists all of it. Both routes are therefore
 * tried, the likelier one first. Nothing is sent until one has connected, so no request is repeated.
 */
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { request, STATUS_CODES, type IncomingMessage } from 'node:http';
import { connect, isIP, type Socket } from 'node:net';
import { unescape } from 'node:querystring';
import { setTimeout as delay } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { ProxyError } from './proxy-error.ts';
import { hostAndPort, isLocalAddress, isSecure, type ProxySetting } from './settings.ts';

const CONNECT_MS = 8000;

/** `tunnel` uses CONNECT. With `forward`, the proxy receives the request itself. */
export type Route = 'direct' | 'tunnel' | 'forward';

export interface RouteOptions {
  /** Whether to forward a plain HTTP request, because many proxies tunnel only to port 443. */
  readonly canForward?: boolean;
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Returns a connection over the first route that works. The caller adds TLS.
 * @throws ProxyError, or the socket's error if a local address refuses the connection
 */
export async function connectByAnyRoute(
  target: URL,
  proxy: ProxySetting,
  { canForward = false, timeoutMs = CONNECT_MS, signal }: RouteOptions = {},
): Promise<{ readonly socket: Socket; readonly route: Route }> {
  const done = new AbortController();
  const timer = setTimeout(() => done.abort(), timeoutMs);
  const ended = AbortSignal.any(signal ? [done.signal, signal] : [done.signal]);
  const { host } = hostAndPort(target);
  const proxied = canForward && !isSecure(target) ? 'forward' : 'tunnel';
  const errors = new Map<Route, NodeJS.ErrnoException>();
  // The host is reachable and its server is down, which a proxy cannot change.
  const isDown = (): boolean =>
    errors.get('direct')?.code === 'ECONNREFUSED' && isIP(host) !== 0 && isLocalAddress(host);
  let turn: Promise<unknown> = Promise.resolve();
  const attempts = (await routesTo(target, proxied, timeoutMs / 8)).map((route) => {
    const attempt = turn.then(() => openRoute(route, target, proxy, ended));
    const failed = attempt.catch((error: Error) => {
      errors.set(route, error);
      if (isDown()) done.abort();
    });
    turn = Promise.race([failed, delay(timeoutMs / 4, undefined, { ref: false })]);
    return attempt.then((socket) => {
      // Only the first connection is kept.
      if (ended.aborted) socket.destroy();
      ended.throwIfAborted();
      done.abort();
      return { socket, route };
    });
  });
  try {
    return await Promise.any(attempts);
  } catch {
    const direct = errors.get('direct');
    if (direct !== undefined && isDown()) throw direct;
    const also = direct === undefined ? '' : `, and a direct connection ${reasonOf(direct)}`;
    throw new ProxyError(`${proxy.shown} ${reasonOf(errors.get(proxied))}${also}`);
  } finally {
    clearTimeout(timer);
  }
}

async function routesTo(target: URL, proxied: Route, lookupMs: number): Promise<Route[]> {
  // Behind a proxy, public names often do not resolve, or only after a long timeout.
  const addresses = await Promise.race([
    lookup(hostAndPort(target).host, { all: true }).catch(() => []),
    delay(lookupMs, [], { ref: false }),
  ]);
  if (addresses.some(({ address }) => isLocalAddress(address))) return ['direct', proxied];
  if (process.env['NODE_USE_ENV_PROXY'] === '1') return [proxied];
  // A proxy can read plain HTTP, and reports a failure only after it has received the request.
  return isSecure(target) ? [proxied, 'direct'] : ['direct', proxied];
}

export async function openRoute(
  route: Route,
  target: URL,
  { url }: ProxySetting,
  signal = AbortSignal.timeout(CONNECT_MS),
): Promise<Socket> {
  signal.throwIfAborted();
  const server = route === 'direct' ? target : url;
  if (server === undefined)
    throw new ProxyError('is not of the form http[s]://[USER:PASSWORD@]HOST:PORT');
  const { host, port } = hostAndPort(server);
  const hasTls = route !== 'direct' && isSecure(server);
  const socket = hasTls
    ? connectTls({ host, port, ...(isIP(host) === 0 && { servername: host }) })
    : connect({ host, port });
  // An error may arrive before the caller has added its own listener.
  socket.setNoDelay().on('error', () => socket.destroy());
  try {
    await once(socket, hasTls ? 'secureConnect' : 'connect', { signal });
    if (route === 'tunnel') await openTunnel(socket, target, server, signal);
    return socket;
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

async function openTunnel(
  socket: Socket,
  target: URL,
  proxy: URL,
  signal: AbortSignal,
): Promise<void> {
  const path = `${target.hostname}:${hostAndPort(target).port}`;
  const headers = { host: path, connection: 'keep-alive', ...proxyHeaders(proxy) };
  const sent = request({ method: 'CONNECT', path, headers, createConnection: () => socket });
  sent.on('error', () => socket.destroy()).end();
  const [{ statusCode = 0 }] = (await once(sent, 'connect', { signal })) as [IncomingMessage];
  if (statusCode < 200 || statusCode >= 300)
    throw new ProxyError(`answered ${statusCode} ${STATUS_CODES[statusCode] ?? ''}`.trim());
}

export function proxyHeaders({ username, password }: URL): Record<string, string> {
  if (username === '' && password === '') return {};
  const pair = Buffer.from(unescape(`${username}:${password}`));
  return { 'proxy-authorization': `Basic ${pair.toString('base64')}` };
}

/** Uses only the error's code, because its message may quote a secret address. */
function reasonOf(error: NodeJS.ErrnoException | undefined): string {
  if (error === undefined || error.name === 'AbortError') return 'timed out';
  const { code = error.name } = error;
  return error instanceof ProxyError ? error.message : `failed (${code})`;
}
