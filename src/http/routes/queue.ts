/** Routes to inspect, pause and resume the cluster's queue. */
import { queueExplanationSchema, queuePausedSchema, queueSchema } from '../views/queue.ts';
import { reasonBodySchema, runQuerySchema } from '../server/schemas.ts';
import { operation } from '../server/operation.ts';
import { declaredFields } from '../../api/view.ts';

/** Leaders of earlier versions do not send these fields. */
const older = { waitingRunsCount: 0, waitingRuns: [] };

export const queueOperations = [
  operation('GET /api/v1/queue', {
    summary: 'Show the queue',
    role: 'viewer',
    description:
      'Includes pauses, waiting modules by priority, free slots and the holders of limits. Reads from the leader unless `consistency=local` is set.',
    query: runQuerySchema,
    answer: queueSchema,
    handle: async ({ api }, { query: { consistency = 'strong' } }) =>
      declaredFields(queueSchema, { ...older, ...(await api.queue({ consistency })) }),
  }),
  operation('GET /api/v1/queue/explain', {
    summary: 'Explain why ready modules are not running',
    role: 'viewer',
    description: 'Covers the oldest 100 runs and groups their modules by reason.',
    answer: queueExplanationSchema,
    handle: ({ api }) => api.explainQueue(),
  }),
  operation('POST /api/v1/queue:pause', {
    summary: 'Pause scheduling in the whole cluster',
    role: 'admin',
    description: 'Running modules continue.',
    isWrite: true,
    body: reasonBodySchema,
    answer: queuePausedSchema,
    handle: async ({ api }, { body, write }) =>
      declaredFields(queuePausedSchema, {
        ...older,
        ...(await api.pauseQueue(body?.reason, write)),
      }),
  }),
  operation('POST /api/v1/queue:resume', {
    summary: 'Resume scheduling',
    role: 'admin',
    isWrite: true,
    answer: queuePausedSchema,
    handle: async ({ api }, { write }) =>
      declaredFields(queuePausedSchema, { ...older, ...(await api.resumeQueue(write)) }),
  }),
];
