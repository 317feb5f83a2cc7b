/** Configures Node.js's own agent for a route. */
import { once } from 'node:events';
import { Agent, request, type IncomingMessage } from 'node:http';
import { Agent as SecureAgent, type AgentOptions } from 'node:https';
import type { Socket } from 'node:net';
import { ProxyError, refusalOf, withProxyBlamed } from './proxy-error.ts';
import type { Route } from './route.ts';
import { hostAndPort, isSecure, proxyVariableOf, type ProxySetting } from './settings.ts';

/** How long a proxy may take to open a tunnel. */
const TUNNEL_MS = 8000;

/**
 * Returns an agent for one request and its retries. It is undefined if no proxy is set, so that the
 * client uses its default.
 * @throws ProxyError
 */
export function agentFor(
  { target, proxy, lookup }: Route,
  options: AgentOptions & { readonly signal?: AbortSignal | undefined } = {},
): Agent | undefined {
  if (proxyVariableOf(target) === undefined) return undefined;
  const routing = proxy ? { proxyEnv: proxyEnvOf(proxy), timeout: TUNNEL_MS } : { lookup };
  return new (isSecure(target) ? SecureAgent : Agent)({ ...routing, ...options });
}

/**
 * Requests a connection to the server from the proxy. It serves `ws://`, whose upgrade proxies do
 * not forward, and the command line, which must know that a node is down before it sends anything.
 * @throws ProxyError, or the reason of the signal
 */
export async function openTunnel(
  route: Route,
  signal: AbortSignal | undefined,
  timeoutMs = TUNNEL_MS,
): Promise<Socket> {
  const { target, proxy } = route;
  const { host, port } = hostAndPort(target);
  const agent = new Agent({ proxyEnv: proxyEnvOf(proxy!) });
  const sent = request({ method: 'CONNECT', host, port, agent, signal });
  // Node.js 22 would turn the option `path` into a URL.
  sent.path = `${target.hostname}:${port}`;
  const timer = setTimeout(() => sent.destroy(refusalOf(proxy!, 'timed out')), timeoutMs);
  try {
    const [{ statusCode = 0 }, socket] = (await once(sent.end(), 'connect')) as [
      IncomingMessage,
      Socket,
    ];
    // An error may arrive before the caller has added its own listener.
    socket.setNoDelay().on('error', () => socket.destroy());
    if (statusCode >= 200 && statusCode < 300) return socket;
    socket.destroy();
    throw refusalOf(proxy!, statusCode);
  } catch (error) {
    signal?.throwIfAborted();
    throw withProxyBlamed(route, error, true);
  } finally {
    clearTimeout(timer);
  }
}

/** Leaves out `no_proxy`, because the route has been chosen. */
function proxyEnvOf({ url, shown }: ProxySetting): Record<string, string> {
  if (url === undefined)
    throw new ProxyError(`${shown} is not of the form http[s]://[USER:PASSWORD@]HOST:PORT`);
  // This flag came with `proxyEnv`. An older agent ignores that option, and connects directly.
  if (!process.allowedNodeEnvironmentFlags.has('--use-env-proxy'))
    throw new ProxyError(
      `${shown} needs Node.js 22.21, 24.5 or later, but this is ${process.versions.node}; upgrade Node.js`,
    );
  return { http_proxy: url.href, https_proxy: url.href };
}
