/** The workers, the queue and the health check of the distributed orchestration API. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import * as z from 'zod';
import { SkeinError } from '../../errors.ts';
import type { WorkerView } from '../../runtime/http-workers/api.ts';
import { callerOf } from '../auth/guard.ts';
import { route } from '../server/route.ts';
import { count } from '../views/common.ts';
import { callWorkers, STRONG, type CompatInit } from './context.ts';
import {
  presentNode,
  presentWorker,
  registerBodySchema,
  registrationOf,
  statusOf,
  workerSchema,
  type WorkerJson,
} from './worker-views.ts';
import { connectionOf } from '../server/writes.ts';

const success = z.literal(true);
const messageSchema = z.strictObject({ success, message: z.string() });
const component = z.strictObject({ healthy: z.boolean(), name: z.string() });

export function orchestrationRoutes(app: FastifyInstance, init: CompatInit): void {
  workerRoutes(app, init);
  removalRoute(app, init);
  queueRoutes(app, init);
  healthRoute(app, init);
}

/** Lists the HTTP workers, and then the nodes that take work. */
async function listWorkers(init: CompatInit, request: FastifyRequest): Promise<WorkerJson[]> {
  const all = await callWorkers<readonly WorkerView[]>(init, request, (workers, done) =>
    workers.list(done),
  );
  const now = Date.now();
  const nodes = init.api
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

function workerRoutes(app: FastifyInstance, init: CompatInit): void {
  route(
    app,
    'POST',
    '/api/distributed/workers/register',
    {
      summary: 'Register a worker',
      role: 'worker',
      action: 'workers.register',
      description: 'The worker takes work with `POST /api/v1/claims`.',
      body: registerBodySchema,
      answer: z.strictObject({ success, workerId: z.string(), registeredAt: count }),
    },
    async ({ body, request }) => {
      const { id, registeredAt } = await callWorkers<WorkerView>(init, request, (workers, done) =>
        workers.register(registrationOf(body), done),
      );
      return { success: true, workerId: id, registeredAt };
    },
  );
  route(
    app,
    'GET',
    '/api/distributed/workers',
    {
      summary: 'List the HTTP workers and the nodes that take work',
      role: 'viewer',
      answer: z.strictObject({ success, count, workers: z.array(workerSchema) }),
    },
    async ({ request }) => {
      const workers = await listWorkers(init, request);
      return { success: true, count: workers.length, workers };
    },
  );
  route(
    app,
    'POST',
    '/api/distributed/workers/:worker/heartbeat',
    {
      summary: 'Keep a worker alive',
      role: 'worker',
      isAudited: false,
      description:
        '`currentLoad` is only repeated in the response. Skein counts the claims itself.',
      body: z
        .object({ currentLoad: z.number().min(0).exactOptional() })
        .nullish()
        .meta({ examples: [{ currentLoad: 1 }] }),
      answer: workerSchema
        .pick({ workerId: true, status: true, currentLoad: true, lastHeartbeat: true })
        .extend({ success }),
    },
    async ({ params, body, request }) => {
      const worker = await callWorkers<WorkerView>(init, request, (workers, done) =>
        workers.heartbeat(params.worker, done),
      );
      const currentLoad = body?.currentLoad ?? worker.claims.length;
      const status = statusOf(true, currentLoad, worker.slots);
      const lastHeartbeat = worker.lastSeenAt ?? Date.now();
      return { success: true, workerId: worker.id, status, currentLoad, lastHeartbeat };
    },
  );
}

function removalRoute(app: FastifyInstance, init: CompatInit): void {
  route(
    app,
    'DELETE',
    '/api/distributed/workers/:worker',
    {
      summary: 'Deregister a worker',
      role: 'worker',
      action: 'workers.remove',
      description: 'With the ID of a node, it drains that node, which needs the role `admin`.',
      answer: messageSchema.extend({ workerId: z.string() }),
    },
    async ({ params: { worker: workerId }, request }) => {
      if (!init.api.nodes().some(({ nodeId }) => nodeId === workerId)) {
        await callWorkers(init, request, (workers, done) => workers.remove(workerId, done));
        return { success: true, workerId, message: 'The worker was deregistered' };
      }
      if (callerOf(request).role !== 'admin')
        throw new SkeinError('UNAUTHORISED', 'Draining a node requires the role admin', {
          hint: 'Ask an administrator to run `skein node drain NODE`.',
        });
      await init.api.drain(workerId, true, connectionOf(request));
      return { success: true, workerId, message: 'The node was drained' };
    },
  );
}

function queueRoutes(app: FastifyInstance, { api }: CompatInit): void {
  const stats = z.strictObject({
    waiting: count,
    active: count,
    completed: count,
    failed: count,
    delayed: count,
    paused: count.meta({ description: 'The modules that wait while the queue is paused' }),
    total: count.meta({ description: 'The sum of `waiting`, `active`, `completed` and `failed`' }),
  });
  route(
    app,
    'GET',
    '/api/distributed/queue/stats',
    {
      summary: 'Count the modules of all retained runs',
      role: 'viewer',
      answer: z.strictObject({ success, healthy: z.boolean(), stats }),
    },
    async () => {
      const queue = await api.queue(STRONG);
      const { ready, claimed: active, delayed = 0, completed = 0, failed = 0 } = queue.modules;
      const queued = queue.modules.waiting + ready - delayed;
      const [waiting, paused] = queue.paused === null ? [queued, 0] : [0, queued];
      const total = waiting + active + completed + failed;
      const counts = { waiting, active, completed, failed, delayed, paused, total };
      return { success: true, healthy: api.status().quorum, stats: counts };
    },
  );
  const write = { role: 'admin', answer: messageSchema } as const;
  route(
    app,
    'POST',
    '/api/distributed/queue/pause',
    { ...write, summary: 'Pause scheduling in the whole cluster', action: 'queue.pause' },
    async ({ request }) => {
      await api.pauseQueue(undefined, connectionOf(request));
      return { success: true, message: 'The queue is paused' };
    },
  );
  route(
    app,
    'POST',
    '/api/distributed/queue/resume',
    { ...write, summary: 'Resume scheduling', action: 'queue.resume' },
    async ({ request }) => {
      await api.resumeQueue(connectionOf(request));
      return { success: true, message: 'The queue is running' };
    },
  );
}

function healthRoute(app: FastifyInstance, init: CompatInit): void {
  route(
    app,
    'GET',
    '/api/distributed/health',
    {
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
    },
    async ({ request }) => {
      const listed = await listWorkers(init, request).catch((error: unknown) => {
        if (error instanceof SkeinError) return undefined;
        throw error;
      });
      // The replicated log serves all three components.
      const healthy = listed !== undefined && init.api.status().quorum;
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
  );
}

function countWorkers(workers: readonly WorkerJson[]): Record<string, number> {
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
