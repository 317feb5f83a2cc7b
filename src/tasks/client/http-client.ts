/** Creates the HTTP client from the options of `connect`, the environment and the configuration file. */
import { Client } from '../../client/client.ts';
import { findEndpoints } from '../../client/connection/endpoints.ts';
import { pinnedFingerprints } from '../../client/connection/tls.ts';
import { optionError } from '../../errors.ts';
import { configuredLocations } from '../../options/config-file.ts';
import { normaliseEnvironment } from '../../options/normalise.ts';
import { warnProcess } from '../../terminal/process-warning.ts';
import type { ConnectOptions } from './types.ts';

/** Finding the nodes and their tokens takes dozens of system calls, so requests share the result. */
const ENDPOINTS_KEPT_MS = 250;

/** @throws SkeinError OPTION_INVALID */
export function httpClientFor({ api, dataDir, token, tlsFingerprint, ca }: ConnectOptions): Client {
  const givenEnv = { ...normaliseEnvironment(process.env) };
  if (token !== undefined) givenEnv['SKEIN_HTTP_TOKEN'] = token.trim();
  const io = {
    env: { ...givenEnv, ...configuredLocations(givenEnv) },
    givenEnv,
    cwd: process.cwd(),
  };
  const flags = { api: listOption('api', api), dataDir };
  const find = () => ({ at: performance.now(), endpoints: findEndpoints(flags, io, 'api') });
  let found = find();
  return new Client({
    endpoints: () => {
      if (performance.now() - found.at > ENDPOINTS_KEPT_MS) found = find();
      return found.endpoints;
    },
    fingerprints: pinnedFingerprints(
      listOption('tlsFingerprint', tlsFingerprint),
      io.env,
      'tlsFingerprint',
    ),
    ca: ca === undefined ? undefined : Buffer.from(ca).toString(),
    warn: warnProcess,
  });
}

/** Refuses an empty list, which would silently select another cluster or drop the pins. */
function listOption(name: string, value: ConnectOptions['api']): string[] | undefined {
  if (value === undefined) return undefined;
  const list = [value].flat();
  if (list.length === 0)
    throw optionError(name, `${name} is an empty list; omit it to use the default`);
  return list;
}
