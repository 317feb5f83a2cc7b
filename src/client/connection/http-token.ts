/**
 * Returns the bearer token for a URL. If SKEIN_HTTP_TOKEN is set, it is used for every URL.
 * Otherwise the token is read from this user's token files, but only if the URL is on this host. A
 * connection sends such a token only if no other user listens on its port.
 */
import { hostname, networkInterfaces } from 'node:os';
import { dirname, join } from 'node:path';
import { tryOr } from '../../errors.ts';
import { tokenFilesOfPort } from '../../io/data-dir/http-note.ts';
import { knownDataDirs } from '../../io/data-dir/known-dirs.ts';
import { defaultKeyFile } from '../../io/key/cluster-key.ts';
import { HTTP_TOKEN_FILE, readHttpToken } from '../../io/key/http-token.ts';
import { listeningUsers } from '../../io/peer-user.ts';
import type { ClientIo } from '../io.ts';

export function httpTokenFor(url: URL, env: ClientIo['env']): string {
  const given = env['SKEIN_HTTP_TOKEN'] ?? '';
  if (given !== '' || !isThisMachine(url.hostname)) return given;
  const named = env['SKEIN_HTTP_TOKEN_FILE'] ?? '';
  if (named !== '') return readHttpToken(named) ?? '';
  for (const file of usualFiles(portOf(url), env)) {
    const token = tokenIn(file);
    if (token !== '') return token;
  }
  return '';
}

/** Returns the token in a file, or '' if it is unreadable, so that the next file is tried. */
function tokenIn(file: string): string {
  return tryOr(() => readHttpToken(file) ?? '', '');
}

export function isThisMachine(host: string): boolean {
  const name = host.replace(/^\[(.*)\]$/, '$1').toLowerCase();
  return (
    /^(?:127\.[\d.]+|0\.0\.0\.0|::1?|localhost|.*\.localhost)$/.test(name) ||
    name === hostname().toLowerCase() ||
    Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === name))
  );
}

/** Whether another user listens on the port. This reads the host's whole table of sockets. */
export function isTakenByOthers(url: URL): boolean {
  const own = process.geteuid?.();
  return listeningUsers(portOf(url)).some((uid) => uid !== own && uid !== 0);
}

function portOf(url: URL): number {
  return Number(url.port === '' ? (url.protocol === 'https:' ? 443 : 80) : url.port);
}

/** Returns the paths where this user's nodes may store their token, most likely first. */
function usualFiles(port: number, env: ClientIo['env']): string[] {
  const set = (name: string): string | undefined => (env[name] === '' ? undefined : env[name]);
  const folder = set('SKEIN_DATA_DIR');
  const known = knownDataDirs(env);
  const dataDirs = folder === undefined ? known : [folder];
  const places = [dirname(set('SKEIN_KEY_FILE') ?? defaultKeyFile(env)), ...dataDirs];
  return [
    ...tokenFilesOfPort([...new Set([...dataDirs, ...known])], port),
    ...places.map((place) => join(place, HTTP_TOKEN_FILE)),
  ];
}
