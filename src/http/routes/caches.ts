/** Routes to list and delete the dependency caches of all reachable nodes. */
import * as z from 'zod';
import { CACHE_KEY_LENGTH_MAX } from '../../core/cell/spec/limits.ts';
import { CACHE_KEYS_PER_MESSAGE_MAX } from '../../protocol/limits.ts';
import type { CacheView } from '../../runtime/api.ts';
import { count, time } from '../views/common.ts';
import { operation } from '../server/operation.ts';
import type { View } from '../../api/view.ts';

const cacheListSchema = z
  .strictObject({
    count,
    bytes: count,
    caches: z.array(
      z.strictObject({
        key: z.string(),
        about: z
          .string()
          .meta({ description: 'Where the cache can be used, and the paths it contains' }),
        size: count.meta({ description: 'Compressed size in bytes' }),
        keptAt: time,
        nodes: z.array(z.string()).meta({ description: 'Names of the nodes that have the cache' }),
      }),
    ),
  })
  .meta({ id: 'CacheList', description: 'Newest first' });

export type CacheListJson = z.infer<typeof cacheListSchema>;

const keysBodySchema = z
  .strictObject({
    keys: z
      .array(z.string().min(1).max(CACHE_KEY_LENGTH_MAX))
      .min(1)
      .max(CACHE_KEYS_PER_MESSAGE_MAX),
  })
  .meta({ examples: [{ keys: ['npm-1'] }] });

export const cacheOperations = [
  operation('GET /api/v1/caches', {
    summary: 'List the dependency caches on all reachable nodes',
    role: 'viewer',
    answer: cacheListSchema,
    handle: async ({ api }) => presentCaches(await api.caches()),
  }),
  operation('POST /api/v1/caches:remove', {
    summary: 'Delete dependency caches by key',
    role: 'admin',
    isAuditedFirst: true,
    description: 'Also applies to nodes that are offline. The response lists the deleted caches.',
    body: keysBodySchema,
    answer: cacheListSchema,
    handle: async ({ api }, { body: { keys } }) => presentCaches(await api.removeCaches(keys)),
  }),
];

function presentCaches(caches: readonly CacheView[]): View<typeof cacheListSchema> {
  return { count: caches.length, bytes: caches.reduce((sum, { size }) => sum + size, 0), caches };
}
