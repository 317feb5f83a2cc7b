/** `GET /metrics`, for Prometheus. What counts is loaded when it is asked for the first time. */
import type { FastifyInstance } from 'fastify';
import type { NodeMetrics } from '../../metrics/node-metrics.ts';
import { route } from '../server/route.ts';

type MetricsInit = ConstructorParameters<typeof NodeMetrics>[0];

export function metricsRoute(app: FastifyInstance, init: MetricsInit): void {
  let metrics: Promise<NodeMetrics> | undefined;
  const load = async (): Promise<NodeMetrics> => {
    const { NodeMetrics: Metrics } = await import('../../metrics/node-metrics.ts');
    return new Metrics(init);
  };
  app.addHook('onClose', async () => (await metrics)?.close());
  route(
    app,
    'GET',
    '/metrics',
    { summary: 'How this node and the cluster fare, in the format of Prometheus', answer: 'text' },
    async (_given, reply) => {
      const found = await (metrics ??= load());
      return reply.type(found.contentType).send(await found.text());
    },
  );
}
