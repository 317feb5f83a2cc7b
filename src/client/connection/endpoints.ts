/** Finds the nodes that a client can connect to, in order of preference. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { optionError } from '../../errors.ts';
import { knownDataDirs } from '../../io/data-dir/known-dirs.ts';
import { localSocketOf } from '../../io/data-dir/local-socket.ts';
import { httpTokenFor } from './http-token.ts';
import { ENDPOINTS_MAX } from '../limits.ts';
import type { ClientIo } from '../io.ts';

export interface Endpoint {
  /** The name of the endpoint in messages. */
  readonly shown: string;
  readonly socketPath?: string;
  /** The data directory that the socket belongs to. */
  readonly dataDir?: string;
  /**
   * The reason why this endpoint must not be used, or '' if it is usable.
   * @default ''
   */
  readonly problem?: string;
  readonly url?: URL;
  /**
   * The bearer token for this endpoint, or '' if none is known or needed.
   * @default ''
   */
  readonly token?: string;
  /**
   * Returns the current token. It is set if the token comes from a file, and so must not go to another
   * user's server.
   */
  readonly rereadToken?: () => string;
  /** Set for the local node that stands in for SKEIN_API. */
  readonly isFallback?: true;
}

export interface EndpointFlags {
  readonly api?: readonly string[] | undefined;
  readonly dataDir?: string | undefined;
  readonly tlsFingerprint?: readonly string[] | undefined;
}

/**
 * Returns the endpoints named on the command line, or else those in SKEIN_API, or else the sockets
 * of the local nodes. A local node may belong to another cluster, so it is the fallback for
 * SKEIN_API only if SKEIN_DATA_DIR names it. This is called for each connection, because nodes start
 * and stop.
 * @throws SkeinError OPTION_INVALID
 */
export function findEndpoints(
  flags: EndpointFlags,
  io: Pick<ClientIo, 'env' | 'givenEnv' | 'cwd'>,
  apiOption = '--api',
): Endpoint[] {
  const named = (flags.api ?? []).map((text) => urlEndpoint(text, apiOption, io.env));
  if (flags.dataDir !== undefined)
    named.unshift(socketEndpoint(resolve(io.cwd, flags.dataDir), io.env));
  if (named.length > 0) return named.slice(0, ENDPOINTS_MAX);
  const byVariable = (io.env['SKEIN_API'] ?? '')
    .split(',')
    .filter((text) => text.trim() !== '')
    .map((text) => urlEndpoint(text.trim(), 'SKEIN_API', io.env));
  if (byVariable.length > 0) {
    const urls = byVariable.slice(0, ENDPOINTS_MAX);
    const fallback = (io.givenEnv ?? io.env)['SKEIN_DATA_DIR'] ?? '';
    if (fallback === '') return urls;
    return [...urls, { ...socketEndpoint(resolve(io.cwd, fallback), io.env), isFallback: true }];
  }
  const folder = io.env['SKEIN_DATA_DIR'];
  const local =
    folder === undefined || folder === ''
      ? localSockets(io.env)
      : [socketEndpoint(resolve(io.cwd, folder), io.env)];
  return local.slice(0, ENDPOINTS_MAX);
}

function localSockets(env: ClientIo['env']): Endpoint[] {
  return knownDataDirs(env)
    .map((dataDir) => socketEndpoint(dataDir, env))
    .filter(({ socketPath = '' }) => process.platform === 'win32' || existsSync(socketPath));
}

function socketEndpoint(dataDir: string, env: ClientIo['env']): Endpoint {
  const { path, problem } = localSocketOf(dataDir, env);
  return { shown: `the node in ${dataDir}`, socketPath: path, dataDir, problem };
}

function urlEndpoint(text: string, origin: string, env: ClientIo['env']): Endpoint {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (
    url === undefined ||
    (url.protocol !== 'http:' && url.protocol !== 'https:') ||
    url.search !== ''
  ) {
    throw optionError(
      origin,
      `${origin} is ${JSON.stringify(text.slice(0, 200))}, but must be a URL such as http://127.0.0.1:8080`,
    );
  }
  const token = httpTokenFor(url, env);
  const isTokenFromFile = token !== '' && token !== env['SKEIN_HTTP_TOKEN'];
  const rereadToken = (): string => httpTokenFor(url, env);
  return { shown: url.href, url, token, ...(isTokenFromFile && { rereadToken }) };
}
