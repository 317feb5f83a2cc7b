/** The queue of the whole cluster: look at it, pause it, resume it. */
import type { FastifyInstance } from 'fastify';
import type { NodeApi } from '../../../runtime/api.ts';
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
import { keyHeader, keyOf, withWarning } from '../server/writes.ts';

export function queueRoutes(app: FastifyInstance, api: NodeApi): void {
  route(
    app,
    'GET',
    '/api/v1/queue',
    {
      summary: 'What is paused, what waits, who holds which limits',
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
      summary: 'Why ready modules do not run, together where the same keeps them',
      answer: queueExplanationSchema,
    },
    async () => presentQueueExplanation(await api.explainQueue()),
  );
  const verb = verbs(app, '/api/v1/queue');
  verb(
    'pause',
    {
      summary: 'Execute nothing new in the whole cluster; what is under way goes on',
      headers: keyHeader,
      body: reasonBodySchema,
      answer: queuePausedSchema,
    },
    async ({ headers, body }) =>
      withWarning(api, presentQueuePaused(await api.pauseQueue(body?.reason, keyOf(headers)))),
  );
  verb(
    'resume',
    { summary: 'Go on', headers: keyHeader, answer: queuePausedSchema },
    async ({ headers }) =>
      withWarning(api, presentQueuePaused(await api.resumeQueue(keyOf(headers)))),
  );
}
