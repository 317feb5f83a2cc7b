/**
 * The token that the command line sends over TCP: SKEIN_HTTP_TOKEN, to whoever was named. Otherwise that of the user's
 * own nodes, which does not leave this machine, and does not go to a port where another user listens.
 */
import { hostname, networkInterfaces } from 'node:os';
import { dirname, join } from 'node:path';
import { knownDataDirs } from '../../io/data-dir/known-dirs.ts';
import { defaultKeyFile } from '../../io/key/cluster-key.ts';
import { HTTP_TOKEN_FILE, readHttpToken } from '../../io/key/http-token.ts';
import { listeningUsers } from '../../io/peer-user.ts';
import type { CliIo } from '../io.ts';

export function httpTokenFor(url: URL, env: CliIo['env']): string {
  const given = env['SKEIN_HTTP_TOKEN'] ?? '';
  if (given !== '' || !isThisMachine(url.hostname) || isTakenByOthers(url)) return given;
  const named = env['SKEIN_HTTP_TOKEN_FILE'] ?? '';
  if (named !== '') return readHttpToken(named) ?? '';
  for (const file of usualFiles(env)) {
    const token = tokenIn(file);
    if (token !== '') return token;
  }
  return '';
}

/** Most nodes of this machine need none, so a file that cannot be read is no error here. */
function tokenIn(file: string): string {
  try {
    return readHttpToken(file) ?? '';
  } catch {
    return '';
  }
}

function isThisMachine(host: string): boolean {
  const name = host.replace(/^\[(.*)\]$/, '$1').toLowerCase();
  return (
    /^(?:127\.[\d.]+|::1|localhost|.*\.localhost)$/.test(name) ||
    name === hostname().toLowerCase() ||
    Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === name))
  );
}

function isTakenByOthers(url: URL): boolean {
  const port = Number(url.port === '' ? (url.protocol === 'https:' ? 443 : 80) : url.port);
  const own = process.geteuid?.();
  return listeningUsers(port).some((uid) => uid !== own && uid !== 0);
}

/** Where nodes of this user keep their token, the likeliest first. */
function usualFiles(env: CliIo['env']): string[] {
  const set = (name: string): string | undefined => (env[name] === '' ? undefined : env[name]);
  const folder = set('SKEIN_DATA_DIR');
  const dataDirs = folder === undefined ? knownDataDirs(env) : [folder];
  return [dirname(set('SKEIN_KEY_FILE') ?? defaultKeyFile(env)), ...dataDirs].map((place) =>
    join(place, HTTP_TOKEN_FILE),
  );
}
