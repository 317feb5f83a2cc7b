/** Reads HTTP_PROXY, HTTPS_PROXY and NO_PROXY. As in curl, the lower-case names take precedence. */
import { BlockList, isIP } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { unescape } from 'node:querystring';

export interface ProxySetting {
  /** The value of the variable. It may contain a password. */
  readonly value: string;
  /** It is undefined if the value is not the URL of an HTTP or HTTPS proxy. */
  readonly url: URL | undefined;
  /** Names the proxy in messages, without its credentials. */
  readonly shown: string;
}

/** These addresses would mean another host to the proxy. */
const HOST_SCOPED = ['127.0.0.0/8', '0.0.0.0', '169.254.0.0/16', '::1', '::', 'fe80::/10'];
const PRIVATE = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10', 'fc00::/7'];

export function isSecure({ protocol }: URL): boolean {
  return protocol === 'https:' || protocol === 'wss:';
}

export function hostAndPort(url: URL): { readonly host: string; readonly port: number } {
  return {
    host: url.hostname.replace(/^\[(.*)\]$/, '$1'),
    port: Number(url.port || (isSecure(url) ? 443 : 80)),
  };
}

/** Returns the variable that sets the proxy for a URL's scheme, if one is set. */
export function proxyVariableOf(target: URL): string | undefined {
  const name = isSecure(target) ? 'https_proxy' : 'http_proxy';
  return [name, name.toUpperCase()].find((one) => (process.env[one] ?? '').trim() !== '');
}

export function noProxyList(): string {
  return process.env['no_proxy'] || process.env['NO_PROXY'] || '';
}

/** Returns the proxy that the variables set for a URL. `routeTo` also considers its addresses. */
export function proxyFor(target: URL): ProxySetting | undefined {
  const variable = proxyVariableOf(target);
  if (variable === undefined || isExempt(target)) return undefined;
  const value = process.env[variable]!.trim();
  const text = value.includes('://') ? value : `http://${value}`;
  // With an unescaped / ? or # in the password, a part of the credentials would parse as the host.
  const isValid = /^https?:\/\/[^/\\?#]+\/?$/i.test(text) && URL.canParse(text);
  const url = isValid ? new URL(text) : undefined;
  // Node.js's agent throws on a `%` that begins no escape.
  if (url !== undefined) url.password = encodeURIComponent(unescape(url.password));
  return {
    value,
    url,
    shown: url ? `the proxy ${url.origin} (${variable})` : `the proxy in ${variable}`,
  };
}

function isExempt(target: URL): boolean {
  const { host, port } = hostAndPort(target);
  const name = host.replace(/\.$/, '');
  // The CLI sends the local token to this host's own name and addresses.
  if (name === hostname().toLowerCase()) return true;
  const listed = noProxyList()
    .toLowerCase()
    .split(/[\s,]+/);
  return ['localhost', ...HOST_SCOPED, ...ownAddresses(), ...listed].some((entry) =>
    matches(entry, name, port),
  );
}

/** @param entry `*`, a domain, an address or a CIDR range, with an optional port. */
function matches(entry: string, host: string, port: number): boolean {
  const [, pattern = entry, only] =
    /^\[(.*)\](?::(\d+))?$/.exec(entry) ?? /^([^:]*):(\d+)$/.exec(entry) ?? [];
  if (only !== undefined && Number(only) !== port) return false;
  if (pattern === '*') return true;
  if (isIP(host) !== 0) return isInRange(host, pattern);
  return `.${host}`.endsWith(`.${pattern.replaceAll(/^\*?\.|\.$/g, '')}`);
}

/** Whether an IP address is a loopback, link-local or private one, or belongs to this host. */
export function isPrivateAddress(address: string): boolean {
  return [...HOST_SCOPED, ...PRIVATE, ...ownAddresses()].some((range) => isInRange(address, range));
}

function isInRange(address: string, range: string): boolean {
  const familyOf = (ip: string): 'ipv4' | 'ipv6' => (isIP(ip) === 4 ? 'ipv4' : 'ipv6');
  const [, base = '', bits] = /^([^/]*)(?:\/(\d+))?$/.exec(range) ?? [];
  const bitsMax = isIP(base) === 4 ? 32 : 128;
  if (isIP(base) === 0 || Number(bits) > bitsMax) return false;
  const list = new BlockList();
  list.addSubnet(base, Number(bits ?? bitsMax), familyOf(base));
  return list.check(address, familyOf(address));
}

function ownAddresses(): string[] {
  try {
    return Object.values(networkInterfaces()).flatMap((all = []) => all.map((one) => one.address));
  } catch {
    // Some sandboxes forbid listing the interfaces.
    return [];
  }
}
