/** The routes with which HTTP workers register, take claims and report on them. */
import type { FastifyRequest } from 'fastify';
import { isSkeinError } from '../../../errors.ts';
import type { Completion } from '../runtime/api.ts';
import { REPORT_BODY_BYTES_MAX } from '../../../http/limits.ts';
import { traceparentOf } from '../../../io/tracing/ids.ts';
import { checkReceipts, storeOutputs } from './outputs.ts';
import * as schemas from './schemas.ts';
import { operation, alias } from '../../../http/server/operation.ts';
import type { Services } from '../../../http/server/services.ts';

/** These requests are too frequent for the audit log. */
const frequent = { role: 'worker', isAudited: false } as const;
const report = { ...frequent, bodyBytesMax: REPORT_BODY_BYTES_MAX };

const result = {
  ...report,
  description:
    'The same result twice gets the same response. The result of a claim that has ended gets 409.',
  answer: schemas.resultSchema,
};

const register = operation('POST /api/v1/workers', {
  summary: 'Register an HTTP worker',
  role: 'worker',
  action: 'workers.register',
  description: 'Registering an ID again replaces its settings and keeps its claims.',
  body: schemas.registrationSchema,
  answer: schemas.workerSchema,
  handle: async ({ workersOf }, { body: { workerId: id, ...settings }, request }) =>
    schemas.presentWorker(await workersOf(request).call('register', { ...settings, id })),
});

const heartbeat = operation('POST /api/v1/workers/{worker}/heartbeat', {
  ...frequent,
  summary: 'Keep an HTTP worker and its claims alive',
  answer: schemas.workerSchema,
  handle: async ({ workersOf }, { params: { worker }, request }) =>
    schemas.presentWorker(await workersOf(request).call('heartbeat', worker)),
});

export const workerOperations = [
  register,
  alias('POST /api/v1/nodes', register),
  heartbeat,
  alias('POST /api/v1/nodes/{worker}/heartbeat', heartbeat),
  operation('GET /api/v1/workers', {
    summary: 'List the HTTP workers',
    role: 'viewer',
    answer: schemas.workerListSchema,
    handle: async ({ workersOf }, { request }) => {
      const workers = await workersOf(request).call('list');
      return { count: workers.length, workers: workers.map(schemas.presentWorker) };
    },
  }),
  operation('GET /api/v1/workers/{worker}', {
    summary: 'Get an HTTP worker',
    role: 'viewer',
    answer: schemas.workerSchema,
    handle: async ({ workersOf }, { params: { worker }, request }) =>
      schemas.presentWorker(await workersOf(request).call('get', worker)),
  }),
  operation('DELETE /api/v1/workers/{worker}', {
    summary: 'Remove an HTTP worker and requeue its claims',
    role: 'worker',
    action: 'workers.remove',
    isWrite: true,
    answer: schemas.removedSchema,
    handle: async ({ workersOf }, { params: { worker }, request, write: { requestKey } }) => {
      const { call } = workersOf(request);
      if (requestKey === undefined) await call('remove', worker);
      else await call('removeOnce', worker, requestKey);
      return { workerId: worker };
    },
  }),
  operation('POST /api/v1/claims', {
    ...frequent,
    summary: 'Wait for a module and claim it',
    description:
      'Returns 204 if there is no work within `waitMs`. A poll that is repeated with its `Idempotency-Key` gets the same claim.',
    isWrite: true,
    body: schemas.pollSchema,
    answer: schemas.claimSchema,
    handle: async (
      { workersOf, claims, polls, traceRatio },
      { body: { workerId: worker, ...wish }, request, write, reply },
    ) => {
      const { requestKey: key } = write;
      const poll = { worker, ...wish, ...(key !== undefined && { key }) };
      const caller = workersOf(request);
      const claim = await polls.wait(caller.api, poll, reply.raw);
      const description = claim && (await claims.add(caller, claim));
      if (!claim || !description) return reply.code(204).send();
      if (description.remark !== '')
        caller.api.progress(claim.id, { log: [description.remark] }, () => undefined);
      return {
        ...schemas.presentClaim(claim, description),
        ...(traceRatio !== undefined && {
          traceparent: traceparentOf(claim.runId, claim.execution.fence, traceRatio),
        }),
      };
    },
  }),
  operation('POST /api/v1/claims/{claim}:progress', {
    ...report,
    summary: 'Report progress and log lines, and check for cancellation',
    body: schemas.progressSchema,
    answer: schemas.progressReplySchema,
    handle: async ({ workersOf }, { params: { claim }, body = {}, request }) =>
      workersOf(request).call('progress', claim, body),
  }),
  operation('POST /api/v1/claims/{claim}:complete', {
    ...result,
    summary: 'Report that a module succeeded',
    body: schemas.completionSchema,
    handle: async (
      services,
      { params: { claim }, body: { files = [], ...rest } = {}, request },
    ) => {
      const completion = { ...rest, ...(await filesOf(services, request, claim, files, true)) };
      return services.workersOf(request).call('complete', claim, completion);
    },
  }),
  operation('POST /api/v1/claims/{claim}:fail', {
    ...result,
    summary: 'Report that a module failed',
    body: schemas.failureSchema,
    handle: async (services, { params: { claim }, body: { files = [], ...rest }, request }) => {
      const kept = files.length === 0 ? {} : await filesOf(services, request, claim, files, false);
      const failure = { ...rest, ...kept };
      return services.workersOf(request).call('fail', claim, failure);
    },
  }),
];

/** Returns the artifacts of a result. It has none if the claim has ended, as when a result is repeated. */
async function filesOf(
  { workersOf, claims, blobs }: Services,
  request: FastifyRequest,
  claim: string,
  uploads: readonly schemas.UploadedJson[],
  isWhole: boolean,
): Promise<Pick<Completion, 'files'>> {
  const caller = workersOf(request);
  try {
    const outputs = await claims.outputs(caller, claim);
    // Other roles can read every blob anyway.
    if (caller.owner !== '') checkReceipts(caller.api, claim, uploads);
    const files = await storeOutputs(outputs, uploads, blobs, isWhole);
    return outputs.length === 0 ? {} : { files };
  } catch (error) {
    if (isSkeinError(error, 'CLAIM_STALE')) return {};
    throw error;
  }
}
