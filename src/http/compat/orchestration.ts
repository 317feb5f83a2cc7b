/** The workers, the queue and the health check of the distributed orchestration API. */
import type { FastifyRequest } from 'fastify';
import * as z from 'zod';
import { SkeinError } from '../../errors.ts';
import { callerOf } from '../auth/guard.ts';
import { count } from '../views/common.ts';
import { STRONG } from './context.ts';
import {
  presentNode,
  presentWorker,
  registerBodySchema,
  registrationOf,
  statusOf,
  workerSchema,
  type WorkerJson,
} from './worker-views.ts';
import { operation } from '../server/operation.ts';
import type { Services } from '../server/services.ts';

const success = z.literal(true);
const messageSchema = z.strictObject({ success, message: z.string() });
const component = z.strictObject({ healthy: z.boolean(), name: z.string() });

const stats = z.strictObject({
  waiting: count,
  active: count,
  completed: count,
  failed: count,
  delayed: count,
  paused: count.meta({ description: 'The modules that wait while the queue is paused' }),
  total: count.meta({ description: 'The sum of `waiting`, `active`, `completed` and `failed`' }),
});
const writing = { role: 'admin', answer: messageSchema } as const;

export const orchestrationOperations = [
  operation('POST /api/distributed/workers/register', {
    summary: 'Register a worker',
    role: 'worker',
    action: 'workers.register',
    description: 'The worker takes work with `POST /api/v1/claims`.',
    body: registerBodySchema,
    answer: z.strictObject({ success, workerId: z.string(), registeredAt: count }),
    handle: async ({ workersOf }, { body, request }) => {
      const { id, registeredAt } = await workersOf(request).call('register', registrationOf(body));
      return { success: true, workerId: id, registeredAt };
    },
  }),
  operation('GET /api/distributed/workers', {
    summary: 'List the HTTP workers and the nodes that take work',
    role: 'viewer',
    answer: z.strictObject({ success, count, workers: z.array(workerSchema) }),
    handle: async (services, { request }) => {
      const workers = await listWorkers(services, request);
      return { success: true, count: workers.length, workers };
    },
  }),
  operation('POST /api/distributed/workers/{worker}/heartbeat', {
    summary: 'Keep a worker alive',
    role: 'worker',
    isAudited: false,
    description: '`currentLoad` is only repeated in the response. Skein counts the claims itself.',
    body: z
      .object({ currentLoad: z.number().min(0).exactOptional() })
      .nullish()
      .meta({ examples: [{ currentLoad: 1 }] }),
    answer: workerSchema
      .pick({ workerId: true, status: true, currentLoad: true, lastHeartbeat: true })
      .extend({ success }),
    handle: async ({ workersOf }, { params, body, request }) => {
      const worker = await workersOf(request).call('heartbeat', params.worker);
      const currentLoad = body?.currentLoad ?? worker.claims.length;
      const status = statusOf(true, currentLoad, worker.slots);
      const lastHeartbeat = worker.lastSeenAt ?? Date.now();
      return { success: true, workerId: worker.id, status, currentLoad, lastHeartbeat };
    },
  }),
  operation('DELETE /api/distributed/workers/{worker}', {
    summary: 'Deregister a worker',
    role: 'worker',
    action: 'workers.remove',
    description: 'With the ID of a node, it drains that node, which needs the role `admin`.',
    answer: messageSchema.extend({ workerId: z.string() }),
    handle: async ({ api, workersOf }, { params: { worker: workerId }, request, write }) => {
      if (!api.nodes().some(({ nodeId }) => nodeId === workerId)) {
        await workersOf(request).call('remove', workerId);
        return { success: true, workerId, message: 'The worker was deregistered' };
      }
      if (callerOf(request).role !== 'admin')
        throw new SkeinError('UNAUTHORISED', 'Draining a node requires the role admin', {
          hint: 'Ask an administrator to run `skein node drain NODE`.',
        });
      await api.drain(workerId, true, write);
      return { success: true, workerId, message: 'The node was drained' };
    },
  }),
  operation('GET /api/distributed/queue/stats', {
    summary: 'Count the modules of all retained runs',
    role: 'viewer',
    answer: z.strictObject({ success, healthy: z.boolean(), stats }),
    handle: async ({ api }) => {
      const queue = await api.queue(STRONG);
      const { ready, claimed: active, delayed, completed, failed } = queue.modules;
      const queued = queue.modules.waiting + ready - delayed;
      const [waiting, paused] = queue.paused === null ? [queued, 0] : [0, queued];
      const total = waiting + active + completed + failed;
      const counts = { waiting, active, completed, failed, delayed, paused, total };
      return { success: true, healthy: api.status().quorum, stats: counts };
    },
  }),
  operation('POST /api/distributed/queue/pause', {
    ...writing,
    summary: 'Pause scheduling in the whole cluster',
    action: 'queue.pause',
    handle: async ({ api }, { write }) => {
      await api.pauseQueue(undefined, write);
      return { success: true, message: 'The queue is paused' };
    },
  }),
  operation('POST /api/distributed/queue/resume', {
    ...writing,
    summary: 'Resume scheduling',
    action: 'queue.resume',
    handle: async ({ api }, { write }) => {
      await api.resumeQueue(write);
      return { success: true, message: 'The queue is running' };
    },
  }),
  operation('GET /api/distributed/health', {
    summary: 'Check the cluster and count its workers',
    role: 'viewer',
    description: 'Without a quorum, it is still 200, and `healthy` is false.',
    answer: z.strictObject({
      success,
      healthy: z.boolean(),
      components: z.strictObject({
        queue: component,
        workerManager: component,
        stateStore: component,
      }),
      workers: z.strictObject({
        total: count,
        active: count,
        idle: count,
        busy: count,
        unhealthy: count,
        utilizationPercent: z.number(),
      }),
    }),
    handle: async (services, { request }) => {
      const listed = await listWorkers(services, request).catch((error: unknown) => {
        if (error instanceof SkeinError) return undefined;
        throw error;
      });
      // The replicated log serves all three components.
      const healthy = listed !== undefined && services.api.status().quorum;
      return {
        success: true,
        healthy,
        components: {
          queue: { healthy, name: 'Job Queue' },
          workerManager: { healthy, name: 'Worker Manager' },
          stateStore: { healthy, name: 'State Store' },
        },
        workers: countWorkers(listed ?? []),
      };
    },
  }),
];

/** Lists the HTTP workers, and then the nodes that take work. */
async function listWorkers(
  { api, workersOf }: Services,
  request: FastifyRequest,
): Promise<WorkerJson[]> {
  const all = await workersOf(request).call('list');
  const now = Date.now();
  const nodes = api
    .nodes()
    .filter(
      ({ state, stopped, capabilities }) =>
        state !== 'draining' && !stopped && capabilities.slots > 0,
    );
  return [
    ...all.map((worker) => presentWorker(worker, now)),
    ...nodes.map((node) => presentNode(node, now)),
  ];
}

function countWorkers(
  workers: readonly WorkerJson[],
): Record<WorkerJson['status'] | 'total' | 'utilizationPercent', number> {
  const counts = { total: workers.length, active: 0, idle: 0, busy: 0, unhealthy: 0 };
  let [load, capacity] = [0, 0];
  for (const { status, currentLoad, maxConcurrency } of workers) {
    counts[status] += 1;
    if (status === 'unhealthy') continue;
    load += currentLoad;
    capacity += maxConcurrency;
  }
  return { ...counts, utilizationPercent: capacity === 0 ? 0 : (100 * load) / capacity };
}
