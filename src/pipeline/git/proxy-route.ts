/** Makes git take the same route to a server as Skein's own requests. */
import { routeTo } from '../../proxy/route.ts';
import { hostAndPort, noProxyList, proxyVariableOf } from '../../proxy/settings.ts';

export interface GitRoute {
  readonly env: Readonly<Record<string, string>>;
  /** Text to append to an error. It says whether git uses the proxy. */
  readonly via: string;
}

export async function gitRouteTo(url: string): Promise<GitRoute> {
  const target = /^https?:/i.test(url) && URL.canParse(url) ? new URL(url) : undefined;
  const variable = target && proxyVariableOf(target);
  if (target === undefined || variable === undefined || noProxyList() === '*')
    return { env: {}, via: '' };
  const { proxy, via } = await routeTo(target);
  // git ignores HTTP_PROXY in upper case. It also supports SOCKS, so any value is passed on.
  if (proxy !== undefined) return { env: { [variable.toLowerCase()]: proxy.value }, via };
  const list = [noProxyList(), hostAndPort(target).host].filter(Boolean).join(',');
  return { env: { no_proxy: list, NO_PROXY: list }, via };
}
