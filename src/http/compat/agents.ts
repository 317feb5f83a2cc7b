/** The agents of the job queue API, which calls them nodes. Each is an HTTP worker with one slot. */
import { randomUUID } from 'node:crypto';
import * as z from 'zod';
import { CPU_PER_MODULE_MAX, MEMORY_BYTES_MAX, NAME_LENGTH_MAX } from '../../records/limits.ts';
import type { WorkerView } from '../../features/http-workers/runtime/api.ts';
import { count, timeText } from '../views/common.ts';
import { JOB_TYPE, jobIdOf, objectOf } from './job-views.ts';
import { operation } from '../server/operation.ts';

const name = z.string().max(NAME_LENGTH_MAX);

const hardwareSchema = z.object({
  address: name.default(''),
  type: name.default(''),
  cpu_threads: count.max(CPU_PER_MODULE_MAX).default(0),
  cpu_model: name.default(''),
  has_gpu: z.boolean().default(false),
  gpu_type: name.exactOptional(),
  ram_bytes: count.max(MEMORY_BYTES_MAX).default(0),
});
const labelsSchema = z.record(name, name);

const registerBodySchema = hardwareSchema.extend({ labels: labelsSchema.nullish() }).meta({
  examples: [{ address: 'render-1', type: 'server', cpu_threads: 16, labels: { os: 'linux' } }],
});

const agentSchema = z
  .strictObject({
    id: z.string(),
    ...hardwareSchema.shape,
    labels: labelsSchema,
    status: z.enum(['available', 'busy', 'offline']),
    last_heartbeat: z.iso.datetime(),
    registered_at: z.iso.datetime(),
    current_job_id: z.string().exactOptional(),
  })
  .meta({ id: 'QueueAgent' });
type AgentJson = z.infer<typeof agentSchema>;

export const agentOperations = [
  operation('POST /nodes/register', {
    summary: 'Register an agent under a new ID',
    role: 'worker',
    action: 'workers.register',
    body: registerBodySchema,
    answer: agentSchema,
    status: 201,
    handle: async ({ workersOf }, { body: { labels, ...hardware }, request }) => {
      const registration = {
        id: randomUUID(),
        types: [JOB_TYPE],
        labels: labels ?? {},
        ...(hardware.cpu_threads > 0 && { cpu: hardware.cpu_threads }),
        ...(hardware.ram_bytes > 0 && { memory: hardware.ram_bytes }),
        sendsNoFence: true,
        metadata: { agent: hardware },
      };
      return presentAgent(await workersOf(request).call('register', registration))!;
    },
  }),
  operation('GET /nodes', {
    summary: 'List the agents',
    role: 'viewer',
    description: "Skein's own nodes and other HTTP workers are not listed.",
    answer: z.strictObject({ nodes: z.array(agentSchema), count }),
    handle: async ({ workersOf }, { request }) => {
      const all = await workersOf(request).call('list');
      const nodes = all.flatMap((worker) => presentAgent(worker) ?? []);
      return { nodes, count: nodes.length };
    },
  }),
  operation('POST /nodes/{worker}/heartbeat', {
    summary: 'Keep an agent alive',
    role: 'worker',
    isAudited: false,
    answer: 'nothing',
    handle: async ({ workersOf }, { params, request, reply }) => {
      await workersOf(request).call('heartbeat', params.worker);
      return reply.send();
    },
  }),
];

/** Returns undefined for a worker that did not register as an agent. */
function presentAgent(worker: WorkerView): AgentJson | undefined {
  const { data: hardware } = hardwareSchema.safeParse(objectOf(worker.metadata)['agent']);
  if (hardware === undefined) return undefined;
  const [claim] = worker.claims;
  return {
    id: worker.id,
    ...hardware,
    labels: worker.labels,
    status: worker.isAlive ? (claim === undefined ? 'available' : 'busy') : 'offline',
    last_heartbeat: timeText(worker.lastSeenAt ?? worker.registeredAt)!,
    registered_at: timeText(worker.registeredAt)!,
    ...(claim && { current_job_id: jobIdOf(claim) }),
  };
}
