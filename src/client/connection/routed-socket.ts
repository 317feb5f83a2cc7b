/** Connects the command line to a node for which a proxy is set. */
import type { Socket } from 'node:net';
import { proxyFor } from '../../proxy/settings.ts';

/**
 * Returns undefined if no proxy applies. Requests are tunnelled and never forwarded, so a node that
 * is down fails before anything is sent, and the next node can be tried.
 */
export async function routedSocket(
  url: URL,
  signal: AbortSignal | undefined,
): Promise<Socket | undefined> {
  const proxy = proxyFor(url);
  if (proxy === undefined) return undefined;
  const { connectByAnyRoute } = await import('../../proxy/connect.ts');
  return (await connectByAnyRoute(url, proxy, { signal })).socket;
}
