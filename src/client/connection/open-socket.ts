/** Opens the connection to a node, directly or through the proxy that the environment names. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { hostAndPort, proxyFor } from '../../proxy/settings.ts';
import type { Endpoint } from './endpoints.ts';

/**
 * Returns a connected socket without TLS. Requests are tunnelled and never forwarded, so a node that
 * is down fails before anything is sent, and the next node can be tried.
 * @param timeoutMs Undefined leaves the system's limit, which is minutes for a host that is off.
 */
export async function openSocket(
  { url, socketPath }: Endpoint,
  timeoutMs: number | undefined,
  signal: AbortSignal | undefined,
): Promise<Socket> {
  signal?.throwIfAborted();
  if (url === undefined) return connected(connect(socketPath!), timeoutMs, signal);
  const options = { ...hostAndPort(url), noDelay: true };
  if (proxyFor(url) === undefined) return connected(connect(options), timeoutMs, signal);
  const { routeTo } = await import('../../proxy/route.ts');
  const route = await routeTo(url);
  if (route.proxy === undefined)
    return connected(connect({ ...options, lookup: route.lookup }), timeoutMs, signal);
  const { openTunnel } = await import('../../proxy/agent.ts');
  return openTunnel(route, signal, timeoutMs);
}

async function connected(
  socket: Socket,
  timeoutMs: number | undefined,
  signal: AbortSignal | undefined,
): Promise<Socket> {
  // A process that was blocked may have a connection waiting, which the next turn of its loop sees.
  const expire = (): void =>
    void setImmediate(() => {
      if (socket.connecting) socket.destroy(new Error('the connection timed out'));
    });
  const timer = timeoutMs === undefined ? undefined : setTimeout(expire, timeoutMs);
  try {
    await once(socket, 'connect', signal === undefined ? {} : { signal });
    return socket;
  } catch (error) {
    socket.destroy();
    throw error;
  } finally {
    clearTimeout(timer);
  }
}
