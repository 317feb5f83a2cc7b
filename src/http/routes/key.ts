/** Routes for the cluster key. The key itself is served only on the Unix socket. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import * as z from 'zod';
import { SkeinError } from '../../errors.ts';
import type { RotateOptions } from '../../io/key/rotation.ts';
import { route } from '../server/route.ts';
import { keyHeader, keyOf } from '../server/writes.ts';

const keySchema = z
  .object({
    key: z.string().describe('The cluster key, in the format of SKEIN_KEY.'),
    clusterName: z.string(),
    profile: z.string().exactOptional().describe('The timing profile of the node.'),
    addresses: z.array(z.string()).describe('The `host:port` addresses of the node, best first.'),
  })
  .meta({ id: 'ClusterKey' });

const rotateBodySchema = z
  .strictObject({
    force: z.boolean().optional().describe('Rotate even if some nodes are unreachable'),
  })
  .optional();

const rotationSchema = z
  .object({
    fingerprint: z.string().describe('Identifies the current key without revealing it'),
    nodeCount: z.int().describe('The number of nodes that have the new key'),
    leftOut: z.array(z.string()).describe('The unreachable nodes, which must join again'),
    unconfirmed: z
      .array(z.string())
      .describe('The nodes that have the new key, but may accept the old one until they reconnect'),
    staleSources: z
      .array(z.object({ node: z.string(), source: z.string() }))
      .describe('The variables and key files that still hold the old key, which is ignored'),
    oldKey: z
      .object({ node: z.string(), file: z.string() })
      .exactOptional()
      .describe('Where the old key is kept, which the secrets in earlier backups need'),
  })
  .meta({ id: 'KeyRotation' });

export type KeyJson = z.output<typeof keySchema>;
export type RotationJson = z.output<typeof rotationSchema>;

export interface KeyService {
  show(): KeyJson;
  rotate(options: RotateOptions): Promise<RotationJson>;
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
  route(
    app,
    'POST',
    '/api/v1/key::rotate',
    {
      role: 'admin',
      summary: 'Change the cluster key on all nodes',
      description: 'The response does not contain the key.',
      headers: keyHeader,
      body: rotateBodySchema,
      answer: rotationSchema,
    },
    ({ headers, body }) => service().rotate({ force: body?.force === true, ...keyOf(headers) }),
  );
}
