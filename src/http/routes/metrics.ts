/** `GET /metrics` for Prometheus. The collector is loaded on the first request. */
import type { FastifyInstance } from 'fastify';
import type { NodeMetrics } from '../../io/metrics/node-metrics.ts';
import { route } from '../server/route.ts';

type MetricsInit = ConstructorParameters<typeof NodeMetrics>[0];

export function metricsRoute(app: FastifyInstance, init: MetricsInit): void {
  let metrics: Promise<NodeMetrics> | undefined;
  const load = async (): Promise<NodeMetrics> => {
    const { NodeMetrics: Metrics } = await import('../../io/metrics/node-metrics.ts');
    return new Metrics(init);
  };
  app.addHook('onClose', async () => (await metrics)?.close());
  route(
    app,
    'GET',
    '/metrics',
    {
      summary: 'Get metrics in the Prometheus text format',
      role: 'viewer',
      description:
        'Counting starts at the first scrape. Labels hold the names of the first 64 pipelines; later ones are labelled `other`.',
      answer: 'text',
    },
    async (_given, reply) => {
      const found = await (metrics ??= load());
      return reply.type(found.contentType).send(await found.text());
    },
  );
}
