/** Makes git take the same route to a server as Skein's own requests. */
import { hostAndPort, noProxyList, proxyFor, proxyVariableOf } from '../../proxy/settings.ts';

export interface GitRoute {
  readonly env: Readonly<Record<string, string>>;
  /** Text to append to an error. It names the proxy, if git uses one. */
  readonly via: string;
}

export async function gitRouteTo(url: string, signal: AbortSignal | undefined): Promise<GitRoute> {
  const target = /^https?:/i.test(url) && URL.canParse(url) ? new URL(url) : undefined;
  const variable = target && proxyVariableOf(target);
  if (target === undefined || variable === undefined || noProxyList() === '*')
    return { env: {}, via: '' };
  const list = [noProxyList(), hostAndPort(target).host].filter(Boolean).join(',');
  const direct = { env: { no_proxy: list, NO_PROXY: list }, via: '' };
  const proxy = proxyFor(target);
  if (proxy === undefined) return direct;
  // git also supports SOCKS and NTLM, so it gets the proxy even if Skein cannot use it.
  if (proxy.url !== undefined) {
    const { connectByAnyRoute } = await import('../../proxy/connect.ts');
    const found = await connectByAnyRoute(target, proxy, { canForward: true, signal }).catch(
      () => undefined,
    );
    found?.socket.destroy();
    if (found?.route === 'direct') return direct;
  }
  // git ignores HTTP_PROXY in upper case.
  return { env: { [variable.toLowerCase()]: proxy.value }, via: ` through ${proxy.shown}` };
}
