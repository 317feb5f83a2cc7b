/** Routes to inspect, pause and resume the cluster's queue. */
import type { FastifyInstance } from 'fastify';
import type { NodeApi } from '../../runtime/api.ts';
import {
  presentQueue,
  presentQueueExplanation,
  presentQueuePaused,
  queueExplanationSchema,
  queuePausedSchema,
  queueSchema,
} from '../views/queue.ts';
import { route, verbs } from '../server/route.ts';
import { reasonBodySchema, runQuerySchema } from '../server/schemas.ts';
import { keyHeader, writeOf, withWarning } from '../server/writes.ts';

export function queueRoutes(app: FastifyInstance, api: NodeApi): void {
  route(
    app,
    'GET',
    '/api/v1/queue',
    {
      summary: 'Show the queue',
      role: 'viewer',
      description:
        'Includes pauses, waiting modules by priority, free slots and the holders of limits. Reads from the leader unless `consistency=local` is set.',
      query: runQuerySchema,
      answer: queueSchema,
    },
    async ({ query: { consistency = 'strong' } }) => presentQueue(await api.queue({ consistency })),
  );
  route(
    app,
    'GET',
    '/api/v1/queue/explain',
    {
      summary: 'Explain why ready modules are not running',
      role: 'viewer',
      description: 'Covers the oldest 100 runs and groups their modules by reason.',
      answer: queueExplanationSchema,
    },
    async () => presentQueueExplanation(await api.explainQueue()),
  );
  const verb = verbs(app, '/api/v1/queue');
  verb(
    'pause',
    {
      summary: 'Pause scheduling in the whole cluster',
      role: 'admin',
      description: 'Running modules continue.',
      headers: keyHeader,
      body: reasonBodySchema,
      answer: queuePausedSchema,
    },
    async ({ headers, body, request }) =>
      withWarning(
        api,
        presentQueuePaused(await api.pauseQueue(body?.reason, writeOf(headers, request))),
      ),
  );
  verb(
    'resume',
    { summary: 'Resume scheduling', role: 'admin', headers: keyHeader, answer: queuePausedSchema },
    async ({ headers, request }) =>
      withWarning(api, presentQueuePaused(await api.resumeQueue(writeOf(headers, request)))),
  );
}
