/** Routes to inspect, pause and resume the cluster's queue. */
import {
  presentQueue,
  presentQueueExplanation,
  presentQueuePaused,
  queueExplanationSchema,
  queuePausedSchema,
  queueSchema,
} from '../views/queue.ts';
import { reasonBodySchema, runQuerySchema } from '../server/schemas.ts';
import { operation } from '../server/operation.ts';

export const queueOperations = [
  operation('GET /api/v1/queue', {
    summary: 'Show the queue',
    role: 'viewer',
    description:
      'Includes pauses, waiting modules by priority, free slots and the holders of limits. Reads from the leader unless `consistency=local` is set.',
    query: runQuerySchema,
    answer: queueSchema,
    handle: async ({ api }, { query: { consistency = 'strong' } }) =>
      presentQueue(await api.queue({ consistency })),
  }),
  operation('GET /api/v1/queue/explain', {
    summary: 'Explain why ready modules are not running',
    role: 'viewer',
    description: 'Covers the oldest 100 runs and groups their modules by reason.',
    answer: queueExplanationSchema,
    handle: async ({ api }) => presentQueueExplanation(await api.explainQueue()),
  }),
  operation('POST /api/v1/queue:pause', {
    summary: 'Pause scheduling in the whole cluster',
    role: 'admin',
    description: 'Running modules continue.',
    isWrite: true,
    body: reasonBodySchema,
    answer: queuePausedSchema,
    handle: async ({ api }, { body, write }) =>
      presentQueuePaused(await api.pauseQueue(body?.reason, write)),
  }),
  operation('POST /api/v1/queue:resume', {
    summary: 'Resume scheduling',
    role: 'admin',
    isWrite: true,
    answer: queuePausedSchema,
    handle: async ({ api }, { write }) => presentQueuePaused(await api.resumeQueue(write)),
  }),
];
