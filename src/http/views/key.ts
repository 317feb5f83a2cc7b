/** Schemas for the cluster key and its rotation. */
import * as z from 'zod';

export const keySchema = z
  .object({
    key: z.string().describe('The cluster key, in the format of SKEIN_KEY.'),
    clusterName: z.string(),
    profile: z.string().exactOptional().describe('The timing profile of the node.'),
    addresses: z.array(z.string()).describe('The `host:port` addresses of the node, best first.'),
  })
  .meta({ id: 'ClusterKey' });

export const rotateBodySchema = z
  .strictObject({
    force: z.boolean().optional().describe('Rotate even if some nodes are unreachable'),
  })
  .optional();

export const rotationSchema = z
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
    keptTokens: z
      .array(z.object({ node: z.string(), source: z.string() }))
      .exactOptional()
      .describe(
        'The variables and files with an HTTP token that was not replaced, and stays valid',
      ),
    oldKey: z
      .object({ node: z.string(), file: z.string() })
      .exactOptional()
      .describe('Where the old key is kept, which the secrets in earlier backups need'),
  })
  .meta({ id: 'KeyRotation' });

export type KeyJson = z.output<typeof keySchema>;
export type RotationJson = z.output<typeof rotationSchema>;
