/** The requests and responses of HTTP workers. */
import * as z from 'zod';
import * as limits from '../../../records/http-workers.ts';
import { CPU_PER_MODULE_MAX, MEMORY_BYTES_MAX, NAME_LENGTH_MAX } from '../../../records/limits.ts';
import type { Claim, ClaimSummary, WorkerView } from '../runtime/api.ts';
import { POLL_MS_MAX } from '../runtime/limits.ts';
import { count, itemTitle, json, time, values } from '../../../http/views/common.ts';
import type { ClaimDescription } from './claim.ts';
import { type View, declaredFields } from '../../../api/view.ts';

const name = z
  .string()
  .regex(
    limits.WORKER_NAME,
    `must be 1 to ${limits.WORKER_NAME_LENGTH_MAX} letters, digits and _ . : @ -, and not start with . : @ or -`,
  );

export const registrationSchema = z
  .strictObject({
    workerId: name.meta({
      description:
        'A name of your choice. Keep it across restarts, and give it to one process at a time',
    }),
    types: z
      .array(name)
      .max(limits.WORKER_ENTRIES_MAX)
      .exactOptional()
      .meta({ description: 'The values of `worker` that it takes. Default: all' }),
    labels: z
      .record(z.string().min(1).max(NAME_LENGTH_MAX), z.string().max(NAME_LENGTH_MAX))
      .exactOptional()
      .meta({ description: 'Matched against `requires.labels`' }),
    slots: z
      .int()
      .min(1)
      .max(limits.WORKER_SLOTS_MAX)
      .exactOptional()
      .meta({ description: 'The number of claims that it may hold at once. Default: 1' }),
    cpu: z
      .int()
      .min(1)
      .max(CPU_PER_MODULE_MAX)
      .exactOptional()
      .meta({ description: 'The CPUs that its claims share. Default: one for each slot' }),
    memory: count
      .max(MEMORY_BYTES_MAX)
      .exactOptional()
      .meta({ description: 'The bytes that its claims share. Default: none' }),
    silenceMs: z
      .int()
      .min(limits.WORKER_SILENCE_MS_MIN)
      .max(limits.WORKER_SILENCE_MS_MAX)
      .exactOptional()
      .meta({
        description: `How long it may be silent before its claims are requeued. Default: ${limits.WORKER_SILENCE_MS}`,
      }),
    metadata: json.exactOptional(),
  })
  .meta({ examples: [{ workerId: 'box-1', types: ['shout'], labels: { site: 'lab' }, slots: 2 }] });

const claimShape = {
  claimId: z.string().meta({ description: 'An opaque handle that is valid on every node' }),
  runId: z.string(),
  module: z.string(),
  title: itemTitle,
  type: z.string().meta({ description: "The module's `worker`" }),
  claimedAt: time,
};

export const workerSchema = z
  .strictObject({
    workerId: z.string(),
    state: z.enum(['idle', 'busy', 'silent']),
    types: z.array(z.string()).meta({ description: 'Empty if it takes all types' }),
    labels: z.record(z.string(), z.string()),
    slots: count,
    cpu: count,
    memory: count,
    silenceMs: count,
    metadata: json,
    owner: z
      .string()
      .meta({ description: 'The name of the worker token that registered it, or empty' }),
    registeredAt: time,
    lastSeenAt: time.meta({ description: 'Null if it has not contacted the current leader' }),
    polling: z.boolean(),
    claims: z.array(z.strictObject(claimShape)),
  })
  .meta({ id: 'Worker' });
export type WorkerJson = z.infer<typeof workerSchema>;

export const workerListSchema = z
  .strictObject({ count, workers: z.array(workerSchema) })
  .meta({ id: 'WorkerList' });

export const removedSchema = z.strictObject({ workerId: z.string() }).meta({ id: 'WorkerRemoved' });

export const pollSchema = z
  .strictObject({
    workerId: name,
    waitMs: count
      .max(POLL_MS_MAX)
      .default(POLL_MS_MAX)
      .meta({ description: 'How long to wait for work' }),
    holding: z
      .array(z.string().max(NAME_LENGTH_MAX))
      .max(limits.WORKER_SLOTS_MAX)
      .exactOptional()
      .meta({
        description: 'The IDs of all claims that the worker is working on. Others are requeued',
      }),
  })
  .meta({ examples: [{ workerId: 'box-1' }] });

export const claimSchema = z
  .strictObject({
    ...claimShape,
    workerId: z.string(),
    pipeline: z.string(),
    attempt: count,
    idempotencyKey: z
      .string()
      .meta({ description: 'The same for every execution of this module with these inputs' }),
    traceparent: z
      .string()
      .optional()
      .meta({ description: 'The W3C trace context of the execution, if traces are on' }),
    with: json.meta({ description: "The module's `with`, with its expressions evaluated" }),
    item: z
      .strictObject({ index: count, value: json })
      .nullable()
      .meta({ description: 'The `foreach` item. For a file, `value` is its path among `inputs`' }),
    inputs: z.array(z.strictObject({ path: z.string(), size: count, executable: z.boolean() })),
    outputs: z.array(
      z.strictObject({ name: z.string(), pattern: z.string(), optional: z.boolean() }),
    ),
    timeoutMs: count.meta({ description: '0 if there is no timeout' }),
    silenceMs: count,
  })
  .meta({ id: 'Claim' });
export type ClaimJson = z.infer<typeof claimSchema>;

export const uploadedSchema = z
  .strictObject({
    path: z.string(),
    cid: z.string(),
    executable: z.boolean().default(false),
    receipt: z
      .string()
      .exactOptional()
      .meta({ description: 'Proves that the file was uploaded for this claim' }),
  })
  .meta({ id: 'ClaimOutput' });
export type UploadedJson = z.infer<typeof uploadedSchema>;

const files = z
  .array(uploadedSchema)
  .exactOptional()
  .meta({ description: 'The responses to the uploads of the outputs' });
const log = z.array(z.string()).exactOptional().meta({ description: "Lines for the module's log" });

export const progressSchema = z
  .strictObject({
    fraction: z.number().min(0).max(1).exactOptional(),
    message: z.string().exactOptional(),
    log,
  })
  .optional()
  .meta({ examples: [{ fraction: 0.5, message: 'page 2 of 4', log: ['read page 2'] }] });

export const progressReplySchema = z
  .strictObject({
    cancelled: z
      .boolean()
      .meta({ description: 'Whether the claim has ended, so that the worker should stop' }),
    reason: z.string(),
  })
  .meta({ id: 'ClaimProgress' });

export const completionSchema = z
  .strictObject({
    values: values.exactOptional().meta({ description: 'The output values of the module' }),
    files,
    log,
  })
  .optional()
  .meta({ examples: [{ values: { text: 'HELLO' } }] });

export const failureSchema = z
  .strictObject({
    message: z.string().min(1),
    exitCode: z
      .int()
      .min(1)
      .max(255)
      .exactOptional()
      .meta({ description: 'For `retry.only` and `retry.never`' }),
    files,
    log,
  })
  .meta({ examples: [{ message: 'the printer is out of paper', exitCode: 3 }] });

export const resultSchema = z
  .strictObject({
    recorded: z.enum(['succeeded', 'failed']).meta({
      description: 'A completion is recorded as failed if its values exceed the limits',
    }),
  })
  .meta({ id: 'ClaimResult' });

export const uploadQuerySchema = z.strictObject({
  executable: z.enum(['true', 'false']).default('false'),
});

export function presentWorker(worker: WorkerView): View<typeof workerSchema> {
  const { id, isAlive, isPolling, claims } = worker;
  return declaredFields(workerSchema, {
    ...worker,
    workerId: id,
    state: !isAlive ? 'silent' : claims.length > 0 ? 'busy' : 'idle',
    polling: isPolling,
    claims: claims.map(presentSummary),
  });
}

function presentSummary(claim: ClaimSummary): View<typeof workerSchema>['claims'][number] {
  const { id, runId, module, title, type, claimedAt } = claim;
  return { claimId: id, runId, module, ...(title && { title }), type, claimedAt };
}

export function presentClaim(
  claim: Claim,
  description: ClaimDescription,
): View<typeof claimSchema> {
  const { runName, attempt, idempotencyKey, spec } = claim.execution;
  const { item, inputs, outputs } = description;
  return {
    ...presentSummary(claim),
    workerId: claim.worker,
    pipeline: runName,
    attempt,
    idempotencyKey,
    with: description.with,
    item,
    inputs: Array.from(inputs, ([path, { size, executable }]) => ({ path, size, executable })),
    outputs: outputs.map(({ name, pattern, optional = false }) => ({ name, pattern, optional })),
    timeoutMs: spec.timeoutMs,
    silenceMs: claim.silenceMs,
  };
}
