/** Requests the cluster key from a node on this host, through its Unix socket. */
import { isSkeinError } from '../../errors.ts';
import type { KeyJson } from '../../http/views/key.ts';
import type { CliIo } from '../io.ts';
import { Client } from '../../client/client.ts';
import { findEndpoints, type EndpointFlags } from '../../client/connection/endpoints.ts';

/**
 * Returns the key, cluster name and addresses of the first local node that responds. The result is
 * undefined if no node is running.
 */
export async function runningNodeKey(
  io: Pick<CliIo, 'env' | 'cwd'>,
  { dataDir }: Pick<EndpointFlags, 'dataDir'> = {},
): Promise<KeyJson | undefined> {
  const local = { cwd: io.cwd, env: { ...io.env, SKEIN_API: '' } };
  const sockets = findEndpoints(dataDir === undefined ? {} : { dataDir }, local).filter(
    ({ socketPath }) => socketPath !== undefined,
  );
  if (sockets.length === 0) return undefined;
  try {
    return await new Client({ endpoints: () => sockets }).call('GET /api/v1/key');
  } catch (error) {
    if (isSkeinError(error, 'API_UNREACHABLE')) return undefined;
    throw error;
  }
}
