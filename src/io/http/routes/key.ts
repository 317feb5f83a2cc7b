/** Routes for the cluster key. The key itself is served only on the Unix socket. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import * as z from 'zod';
import { SkeinError } from '../../../errors.ts';
import { route } from '../server/route.ts';

const keySchema = z
  .object({
    key: z.string().describe('The cluster key, in the format of SKEIN_KEY.'),
    clusterName: z.string(),
    addresses: z.array(z.string()).describe('The `host:port` addresses of the node, best first.'),
  })
  .meta({ id: 'ClusterKey' });

export type KeyJson = z.output<typeof keySchema>;

export interface KeyService {
  show(): KeyJson;
}

export function keyRoutes(
  app: FastifyInstance,
  keys: KeyService | undefined,
  isLocalSocket: (request: FastifyRequest) => boolean,
): void {
  const service = (): KeyService => {
    if (keys !== undefined) return keys;
    throw new SkeinError('REQUEST_INVALID', 'This server has no cluster key', { status: 404 });
  };
  route(
    app,
    'GET',
    '/api/v1/key',
    {
      role: 'admin',
      summary: "Get the cluster key and the node's addresses (Unix socket only)",
      answer: keySchema,
    },
    ({ request }): KeyJson => {
      if (isLocalSocket(request)) return service().show();
      throw new SkeinError('REQUEST_INVALID', 'The cluster key is not served over TCP', {
        status: 404,
        hint: "Run `skein key show` on the node's host, as the node's user.",
      });
    },
  );
}
