/** Routes to show and set the cluster's fence timeout. */
import * as z from 'zod';
import { operation } from '../server/operation.ts';
import { count, warningShape } from '../views/common.ts';

const bodySchema = z
  .strictObject({
    timeoutMs: count.meta({
      description: 'From the default to 300,000 (5 minutes), or 0 to restore the default',
    }),
  })
  .meta({ examples: [{ timeoutMs: 30_000 }] });

const answer = z
  .strictObject({
    timeoutMs: count.meta({
      description: 'How long a node that has lost contact keeps its exclusive modules running',
    }),
    activeMs: count.meta({
      description:
        'The timeout in effect. It is lower until all nodes have stored a longer one, and can be higher after a leader has been short of CPU',
    }),
    defaultMs: count.meta({ description: "The timeout of this node's profile" }),
    waitsFor: z
      .array(z.string())
      .meta({ description: 'The offline nodes that keep a longer timeout from taking effect' }),
    ...warningShape,
  })
  .meta({ id: 'FenceTimeout' });

export type FenceTimeoutJson = z.infer<typeof answer>;

export const fenceTimeoutOperations = [
  operation('GET /api/v1/cluster/fence-timeout', {
    summary: 'Show the fence timeout',
    role: 'viewer',
    answer,
    handle: ({ api }) => api.fenceTimeout(),
  }),
  operation('PUT /api/v1/cluster/fence-timeout', {
    summary: 'Set the fence timeout of the whole cluster',
    role: 'admin',
    description:
      'The exclusive modules of a failed node then start elsewhere after 1.25 times this time.',
    isWrite: true,
    body: bodySchema,
    answer,
    handle: ({ api }, { body, write }) => api.setFenceTimeout(body.timeoutMs, write),
  }),
];
