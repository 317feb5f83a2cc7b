/**
 * Parsers for option values such as durations, ports, addresses and labels. Every error quotes the
 * rejected value.
 */
import { isIP } from 'node:net';
import { multiaddr } from '@multiformats/multiaddr';
import { SkeinError } from '../errors.ts';
import { DURATION_FORM, parseDuration, parseSize, SIZE_FORM } from '../pipeline/text/units.ts';
import type { BlobQuota } from '../runtime/blobs/quota.ts';
import {
  ADDRESS_LENGTH_MAX,
  BLOB_BANDWIDTH_MIN,
  DURATION_MS_MAX,
  RETENTION_MS_MAX,
} from './limits.ts';

export const P2P_PORT_DEFAULT = 9000;
export const HTTP_PORT_DEFAULT = 8080;

/**
 * Returns the error for an invalid option value.
 * @param origin The flag or variable that supplied it, such as `--slots` or `SKEIN_SLOTS`.
 */
export function invalid(origin: string, found: string, expected: string): SkeinError {
  const shown = found.length > 80 ? `${found.slice(0, 80)}…` : found;
  return new SkeinError(
    'OPTION_INVALID',
    `${origin} is ${JSON.stringify(shown)}, but must be ${expected}`,
    { option: origin, found: shown, expected },
  );
}

/** Parses a duration such as `500ms`, `10s`, `1.5m`, `2h` or `7d` into milliseconds. */
export function parseTimeout(text: string, origin: string): number {
  const value = parseDuration(text.trim());
  if (value === undefined || value > DURATION_MS_MAX)
    throw invalid(origin, text, `${DURATION_FORM} (24 days at most)`);
  return value;
}

export function parseRetention(text: string, origin: string): number {
  const value = parseDuration(text);
  if (value === undefined || value > RETENTION_MS_MAX)
    throw invalid(origin, text, `${DURATION_FORM} (10 years at most)`);
  return value;
}

/** Parses a size such as `200GiB`, or a share of the disk such as `50%`. */
export function parseQuota(text: string, origin: string): BlobQuota {
  const percent = /^(\d{1,3}(?:\.\d{1,3})?) ?%$/.exec(text.trim())?.[1];
  const share = percent === undefined ? NaN : Number(percent) / 100;
  if (share > 0 && share <= 1) return { share };
  const bytes = parseSize(text);
  if (percent !== undefined || bytes === undefined)
    throw invalid(origin, text, `a share of the disk from 0.001% to 100%, or ${SIZE_FORM}`);
  return { bytes };
}

/** Parses a size such as `10GiB` into bytes. */
export function parseBytes(text: string, origin: string): number {
  const bytes = parseSize(text);
  if (bytes === undefined) throw invalid(origin, text, SIZE_FORM);
  return bytes;
}

export function parseMemory(text: string, origin: string): number {
  const bytes = parseBytes(text, origin);
  if (!isMemorySize(bytes))
    throw invalid(origin, text, 'a size from 1MiB to 1024TiB, such as 16GiB');
  return bytes;
}

/** Whether a node can offer this many bytes. A smaller number is a mistake in the unit. */
export function isMemorySize(bytes: number): boolean {
  return Number.isInteger(bytes) && bytes >= 1024 ** 2 && bytes <= 1024 ** 5;
}

export function parseBandwidth(text: string, origin: string): number {
  const bytes = parseSize(text);
  if (bytes === undefined || (bytes > 0 && bytes < BLOB_BANDWIDTH_MIN))
    throw invalid(
      origin,
      text,
      `${SIZE_FORM} (per second; at least ${BLOB_BANDWIDTH_MIN / 1024} KiB, or 0B for no limit)`,
    );
  return bytes;
}

export function parseInteger(text: string, origin: string, min: number, max: number): number {
  const value = /^\d{1,15}$/.test(text.trim()) ? Number(text) : NaN;
  if (!(value >= min && value <= max))
    throw invalid(origin, text, `a whole number from ${min} to ${max}`);
  return value;
}

export function parsePort(text: string, origin: string): number {
  return parseInteger(text, origin, 0, 65_535);
}

export function parseSwitch(text: string, origin: string): boolean {
  if (/^(1|true|yes|on)$/i.test(text)) return true;
  if (/^(0|false|no|off|)$/i.test(text)) return false;
  throw invalid(origin, text, '1, true, yes, on or 0, false, no, off');
}

/**
 * Validates the name of a node or cluster, which must be usable in a path, a table cell and a host
 * name.
 */
export function parseName(text: string, origin: string): string {
  if (/^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/.test(text)) return text;
  throw invalid(
    origin,
    text,
    '1 to 63 letters, digits, dots, dashes or underscores, starting with a letter or digit',
  );
}

/** Parses `key=value`, or `key` alone for a label without a value. */
export function parseLabel(text: string, origin: string): readonly [string, string] {
  const match = /^([A-Za-z0-9][A-Za-z0-9._/-]{0,62})(?:=([A-Za-z0-9._:/@+-]{0,127}))?$/.exec(text);
  if (!match) throw invalid(origin, text, 'a label such as gpu or disk=ssd');
  return [match[1] ?? '', match[2] ?? ''];
}

/** Parses an IP address to listen on. Host names are rejected, because their address can change. */
export function parseIp(text: string, origin: string): string {
  if (/^fe[89ab]/i.test(text) && isIP(text) === 6 && !text.includes('%'))
    throw invalid(origin, text, `followed by its network interface, such as ${text}%eth0`);
  if (isIP(text) !== 0) return text.replace(/^[^%]*/, (address) => address.toLowerCase());
  throw invalid(origin, text, 'an IP address of this host, such as 192.168.1.5, 127.0.0.1 or ::');
}

const TOKEN_LENGTH_MIN = 16;
export const HTTP_TOKEN_FORM = `at least ${TOKEN_LENGTH_MIN} visible ASCII characters without spaces`;

export function isHttpToken(text: string): boolean {
  return text.length >= TOKEN_LENGTH_MIN && /^[\x21-\x7e]+$/.test(text);
}

/** Validates the name of a program on the PATH. Paths and command lines are rejected. */
export function parseTool(text: string, origin: string): string {
  if (/^[A-Za-z0-9][A-Za-z0-9._+-]{0,62}$/.test(text)) return text;
  throw invalid(origin, text, 'the name of a program on the PATH, such as ffmpeg');
}

/**
 * Converts a peer address into a multiaddr. It accepts a multiaddr, `host:port`, `[ip6]:port`, a
 * host with the default p2p port, or a WebSocket URL. DNS names are resolved later, at each dial,
 * because their address can change.
 */
export function parseAddress(text: string, origin: string): string {
  const expected = 'a multiaddr (/ip4/192.168.1.5/tcp/9000), host:port, or a DNS name';
  if (text.length > ADDRESS_LENGTH_MAX) throw invalid(origin, text, expected);
  const trimmed = text.trim();
  if (trimmed.startsWith('/')) return checkedMultiaddr(trimmed, origin, expected);
  if (/^wss?:\/\//i.test(trimmed)) return parseWebSocketUrl(trimmed, origin);
  if (trimmed.includes('://'))
    throw invalid(
      origin,
      text,
      `${expected}; a URL must begin with wss:// or ws://, because nodes connect to each other's p2p port, not to the HTTP API`,
    );
  const bracketed = /^\[([^\]]+)\](?::(\d+))?$/.exec(trimmed);
  const plain =
    isIP(trimmed) === 6 ? [trimmed, trimmed, undefined] : /^([^:]+)(?::(\d+))?$/.exec(trimmed);
  const parts = bracketed ?? plain;
  if (!parts) throw invalid(origin, text, expected);
  const host = parts[1] ?? '';
  const port =
    parts[2] === undefined ? P2P_PORT_DEFAULT : parseInteger(parts[2], `${origin} port`, 1, 65_535);
  const family = isIP(host);
  if (bracketed && family !== 6) throw invalid(origin, text, expected);
  if (family === 0 && !isHostName(host)) throw invalid(origin, text, expected);
  const kind = family === 4 ? 'ip4' : family === 6 ? 'ip6' : 'dns';
  const [address, card] = host.split('%');
  const by = card === undefined ? '' : `/ip6zone/${card}`;
  return checkedMultiaddr(`${by}/${kind}/${address}/tcp/${port}`, origin, expected);
}

function parseWebSocketUrl(text: string, origin: string): string {
  const expected = 'wss://HOST[:PORT][/PATH] or ws://…, without a user, query or fragment';
  if (!/^wss?:\/\/[^\s/?#@\\]+(\/[\w.~%/-]*)?$/i.test(text) || !URL.canParse(text))
    throw invalid(origin, text.replace(/\/\/.*@/, '//…@'), expected);
  const { protocol, hostname, port, pathname } = new URL(text);
  const isSecure = protocol === 'wss:';
  const tcp = parseAddress(`${hostname}:${port || (isSecure ? 443 : 80)}`, origin);
  const path = pathname === '/' ? '' : `/http-path/${encodeURIComponent(pathname.slice(1))}`;
  return `${tcp}${isSecure ? '/tls' : ''}/ws${path}`;
}

/** Validates a host name as it appears in a Host header, without the port. */
export function parseHostName(text: string, origin: string): string {
  if (isHostName(text)) return text.toLowerCase();
  throw invalid(origin, text, 'a host name without a port, such as skein.example.org');
}

function isHostName(host: string): boolean {
  if (host.length > 253 || /^[\d.]+$/.test(host)) return false;
  return host
    .replace(/\.$/, '')
    .split('.')
    .every((label) => /^[A-Za-z0-9_]([A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?$/.test(label));
}

function checkedMultiaddr(text: string, origin: string, expected: string): string {
  try {
    const names = multiaddr(text)
      .getComponents()
      .map((component) => component.name);
    if (names[0] === 'ip6zone' && names[1] === 'ip6') names.shift();
    if (!['ip4', 'ip6', 'dns', 'dns4', 'dns6', 'dnsaddr'].includes(names[0] ?? ''))
      throw new Error('no host');
    if (!names.includes('tcp') && names[0] !== 'dnsaddr') throw new Error('no tcp port');
    return text;
  } catch (cause) {
    throw invalid(
      origin,
      text,
      `${expected}${cause instanceof Error ? ` (${cause.message})` : ''}`,
    );
  }
}

/** Splits a comma-separated list, and drops its empty items. */
export function splitList(text: string): string[] {
  return text
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

/** Splits the value of a flag into addresses. A value without any is kept, so that it is refused. */
export function splitAddresses(text: string): string[] {
  const addresses = splitList(text);
  return addresses.length === 0 || hasCommaInPath(text) ? [text] : addresses;
}

/** Whether the text is one multiaddr whose HTTP path has a comma. */
function hasCommaInPath(text: string): boolean {
  return /^\/[^,]*\/http-path\/[^/]*,[^/]+(?:\/[^,]*)?$/.test(text);
}
