/** The JSON forms of workers in the distributed orchestration API. Times are in Unix milliseconds. */
import * as z from 'zod';
import { WORKER_ENTRIES_MAX, WORKER_NAME, WORKER_SLOTS_MAX } from '../../records/http-workers.ts';
import { CPU_PER_MODULE_MAX, MEMORY_BYTES_MAX, NAME_LENGTH_MAX } from '../../records/limits.ts';
import type { NodeView } from '../../runtime/api.ts';
import type { WorkerRegistration, WorkerView } from '../../features/http-workers/runtime/api.ts';
import { count } from '../views/common.ts';
import { objectOf } from './job-views.ts';

const GIB = 2 ** 30;

/** Matches a worker's ID and a job's type. */
export const workerName = z
  .string()
  .regex(WORKER_NAME, 'must be 1 to 100 letters, digits and _ . : @ -');
export const cpuCores = z.number().min(0).max(CPU_PER_MODULE_MAX);
export const memoryGB = z
  .number()
  .min(0)
  .max(MEMORY_BYTES_MAX / GIB);

export function bytesOf(gigabytes: number): number {
  return Math.round(gigabytes * GIB);
}

export const registerBodySchema = z
  .object({
    workerId: workerName,
    hostname: z.string().min(1).max(253),
    capabilities: z.array(z.string().min(1).max(NAME_LENGTH_MAX)).max(WORKER_ENTRIES_MAX),
    maxConcurrency: z.int().min(1).max(WORKER_SLOTS_MAX),
    metadata: z.object({ cpuCores: cpuCores.nullish(), memoryGB: memoryGB.nullish() }).nullish(),
  })
  .meta({
    examples: [{ workerId: 'gpu-1', hostname: 'lab', capabilities: ['gpu'], maxConcurrency: 2 }],
  });

export function registrationOf(body: z.output<typeof registerBodySchema>): WorkerRegistration {
  const { cpuCores: cores, memoryGB: memory } = body.metadata ?? {};
  return {
    id: body.workerId,
    labels: Object.fromEntries(body.capabilities.map((capability) => [capability, ''])),
    slots: body.maxConcurrency,
    // Each job takes at least one CPU, so fewer CPUs than slots would lower the concurrency.
    ...(cores && { cpu: Math.max(Math.ceil(cores), body.maxConcurrency) }),
    ...(memory && { memory: bytesOf(memory) }),
    metadata: { hostname: body.hostname },
  };
}

export const workerSchema = z
  .strictObject({
    workerId: z.string(),
    hostname: z.string(),
    capabilities: z.array(z.string()),
    status: z.enum(['idle', 'active', 'busy', 'unhealthy']),
    currentLoad: z.number(),
    maxConcurrency: z.number(),
    utilization: z.number().meta({ description: 'In percent' }),
    lastHeartbeat: count,
    uptime: count.meta({ description: 'Milliseconds since the registration; 0 for a node' }),
  })
  .meta({ id: 'DistributedWorker' });
export type WorkerJson = z.infer<typeof workerSchema>;

export function presentWorker(worker: WorkerView, now: number): WorkerJson {
  const metadata = objectOf(worker.metadata);
  const hostname = metadata['hostname'] ?? objectOf(metadata['agent'])['address'];
  return {
    workerId: worker.id,
    hostname: typeof hostname === 'string' ? hostname : worker.id,
    capabilities: labelTexts(worker.labels),
    ...loadOf(worker.isAlive, worker.claims.length, worker.slots),
    lastHeartbeat: worker.lastSeenAt ?? worker.registeredAt,
    uptime: Math.max(0, now - worker.registeredAt),
  };
}

export function presentNode(node: NodeView, now: number): WorkerJson {
  const { labels, gpus, slots } = node.capabilities;
  return {
    workerId: node.nodeId,
    hostname: node.name,
    capabilities: [...new Set(['cpu', ...(gpus.length > 0 ? ['gpu'] : []), ...labelTexts(labels)])],
    ...loadOf(node.state === 'alive', node.slotsUsed, slots),
    lastHeartbeat: Math.max(0, Math.round(now - node.lastSeenMs)),
    uptime: 0,
  };
}

export function statusOf(isAlive: boolean, load: number, slots: number): WorkerJson['status'] {
  if (!isAlive) return 'unhealthy';
  if (load === 0) return 'idle';
  return load >= slots ? 'busy' : 'active';
}

function loadOf(
  isAlive: boolean,
  load: number,
  slots: number,
): Pick<WorkerJson, 'status' | 'currentLoad' | 'maxConcurrency' | 'utilization'> {
  const status = statusOf(isAlive, load, slots);
  return { status, currentLoad: load, maxConcurrency: slots, utilization: (100 * load) / slots };
}

function labelTexts(labels: Readonly<Record<string, string>>): string[] {
  return Object.entries(labels).map(([name, value]) => (value === '' ? name : `${name}=${value}`));
}
