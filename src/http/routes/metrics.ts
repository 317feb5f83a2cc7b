/** `GET /metrics` for Prometheus. The collector is loaded on the first request. */
import { operation } from '../server/operation.ts';

export const metricsOperations = [
  operation('GET /metrics', {
    summary: 'Get metrics in the Prometheus text format',
    role: 'metrics',
    description:
      'Counting starts at the first scrape. Labels hold the names of the first 64 pipelines; later ones are labelled `other`.',
    answer: 'text',
    handle: async ({ metrics }, { reply }) => {
      const found = await metrics();
      return reply.type(found.contentType).send(await found.text());
    },
  }),
];
