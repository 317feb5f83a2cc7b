/** Routes that show what takes the disk space of the nodes, and free it on all of them. */
import * as z from 'zod';
import { holdReasons } from '../../records/disk-usage.ts';
import { operation } from '../server/operation.ts';
import { count, time } from '../views/common.ts';

const holding = z.strictObject({
  reason: z.enum(holdReasons),
  runId: z.string().meta({ description: 'The run that holds the files longest, or empty' }),
  name: z.string().meta({ description: "That run's pipeline or command, or empty" }),
  bytes: count,
  until: time.meta({ description: 'When the last of the files expires, if that is known' }),
});

const diskUsageSchema = z
  .strictObject({
    nodes: z.array(
      z.strictObject({
        nodeId: z.string(),
        name: z.string(),
        status: z.enum(['ok', 'offline', 'failed']),
        error: z.string().meta({ description: 'Why the node failed, or empty' }),
        freedBytes: count,
        keptPath: z.string().meta({
          description: 'Where the directories of `--keep-failed` are, or empty if there are none',
        }),
        holdings: z.array(holding).meta({ description: 'What the node stores, largest first' }),
      }),
    ),
  })
  .meta({ id: 'DiskUsage' });

export type DiskUsageJson = z.infer<typeof diskUsageSchema>;

export const diskUsageOperations = [
  operation('GET /api/v1/cluster/disk-usage', {
    summary: 'Show what takes the disk space, by node and run',
    role: 'viewer',
    query: z.strictObject({
      local: z.enum(['true', 'false']).optional().meta({ description: 'Ask only this node' }),
    }),
    answer: diskUsageSchema,
    handle: async ({ api }, { query: { local } }) => ({
      nodes: await api.diskUsage({ allNodes: local !== 'true', sweep: false }),
    }),
  }),
  operation('POST /api/v1/cluster:gc', {
    summary: 'Delete blobs that no run needs from all reachable nodes',
    role: 'admin',
    isAuditedFirst: true,
    description: 'The response lists what stays on each node, and why.',
    answer: diskUsageSchema,
    handle: async ({ api }) => ({ nodes: await api.diskUsage({ allNodes: true, sweep: true }) }),
  }),
];
