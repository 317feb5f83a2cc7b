/** The routes with which HTTP workers register, take claims and report on them. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { isSkeinError } from '../../errors.ts';
import type {
  Completion,
  HttpWorkersApi,
  ProgressReply,
  ResultReply,
  WorkerView,
} from '../../runtime/http-workers/api.ts';
import type { NodeBlobs } from '../../io/blobs/node-blobs.ts';
import { REPORT_BODY_BYTES_MAX } from '../limits.ts';
import { acceptUntypedJson } from '../server/json-body.ts';
import { route, verbs } from '../server/route.ts';
import { keyHeader, keyOf } from '../server/writes.ts';
import { callerApi, type ApiOf } from './caller-api.ts';
import { inputRoute, outputRoute, type ClaimRoutesInit } from './files.ts';
import { KnownClaims } from './known-claims.ts';
import { traceparentOf } from '../../io/tracing/ids.ts';
import { checkReceipts, storeOutputs } from './outputs.ts';
import { OpenPolls } from './polls.ts';
import * as schemas from './schemas.ts';

/** These requests are too frequent for the audit log. */
const frequent = { role: 'worker', isAudited: false } as const;

export function workerRoutes(
  app: FastifyInstance,
  api: HttpWorkersApi | undefined,
  blobs: NodeBlobs,
  traceRatio?: number,
): void {
  const apiOf: ApiOf = (request) => callerApi(api, request);
  const init = { apiOf, blobs, claims: new KnownClaims() };
  const polls = new OpenPolls();
  app.addHook('preClose', async () => polls.close());
  void app.register(async (scope) => {
    acceptUntypedJson(scope);
    registrationRoutes(scope, apiOf);
    managementRoutes(scope, apiOf);
    pollRoute(scope, init, polls, traceRatio);
    reportRoutes(scope, init);
    inputRoute(scope, init);
  });
  void app.register(async (scope) => outputRoute(scope, init));
}

function registrationRoutes(app: FastifyInstance, apiOf: ApiOf): void {
  for (const [path, summary] of [
    ['/api/v1/workers', 'Register an HTTP worker'],
    ['/api/v1/nodes', 'Alias of /api/v1/workers'],
  ] as const)
    route(
      app,
      'POST',
      path,
      {
        summary,
        role: 'worker',
        action: 'workers.register',
        description: 'Registering an ID again replaces its settings and keeps its claims.',
        body: schemas.registrationSchema,
        answer: schemas.workerSchema,
      },
      async ({ body: { workerId: id, ...settings }, request }) => {
        const registration = { ...settings, id };
        return schemas.presentWorker(
          await apiOf(request).call<WorkerView>((api, done) => api.register(registration, done)),
        );
      },
    );
  for (const [path, summary] of [
    ['/api/v1/workers/:worker/heartbeat', 'Keep an HTTP worker and its claims alive'],
    ['/api/v1/nodes/:worker/heartbeat', 'Alias of /api/v1/workers/{worker}/heartbeat'],
  ] as const)
    route(
      app,
      'POST',
      path,
      { ...frequent, summary, answer: schemas.workerSchema },
      async ({ params: { worker }, request }) =>
        schemas.presentWorker(
          await apiOf(request).call<WorkerView>((api, done) => api.heartbeat(worker, done)),
        ),
    );
}

function managementRoutes(app: FastifyInstance, apiOf: ApiOf): void {
  route(
    app,
    'GET',
    '/api/v1/workers',
    { summary: 'List the HTTP workers', role: 'viewer', answer: schemas.workerListSchema },
    async ({ request }): Promise<schemas.WorkerListJson> => {
      const workers = await apiOf(request).call<readonly WorkerView[]>((api, done) =>
        api.list(done),
      );
      return { count: workers.length, workers: workers.map(schemas.presentWorker) };
    },
  );
  route(
    app,
    'GET',
    '/api/v1/workers/:worker',
    { summary: 'Get an HTTP worker', role: 'viewer', answer: schemas.workerSchema },
    async ({ params: { worker }, request }) =>
      schemas.presentWorker(
        await apiOf(request).call<WorkerView>((api, done) => api.get(worker, done)),
      ),
  );
  route(
    app,
    'DELETE',
    '/api/v1/workers/:worker',
    {
      summary: 'Remove an HTTP worker and requeue its claims',
      role: 'worker',
      action: 'workers.remove',
      answer: schemas.removedSchema,
    },
    async ({ params: { worker }, request }): Promise<schemas.WorkerRemovedJson> => {
      await apiOf(request).call<void>((api, done) => api.remove(worker, done));
      return { workerId: worker };
    },
  );
}

function pollRoute(
  app: FastifyInstance,
  { apiOf, claims }: ClaimRoutesInit,
  polls: OpenPolls,
  traceRatio: number | undefined,
): void {
  route(
    app,
    'POST',
    '/api/v1/claims',
    {
      ...frequent,
      summary: 'Wait for a module and claim it',
      description:
        'Returns 204 if there is no work within `waitMs`. A poll that is repeated with its `Idempotency-Key` gets the same claim.',
      headers: keyHeader,
      body: schemas.pollSchema,
      answer: schemas.claimSchema,
    },
    async ({ body: { workerId: worker, ...wish }, headers, request }, reply) => {
      const { requestKey: key } = keyOf(headers);
      const poll = { worker, ...wish, ...(key !== undefined && { key }) };
      const caller = apiOf(request);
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
  );
}

function reportRoutes(app: FastifyInstance, init: ClaimRoutesInit): void {
  const { apiOf } = init;
  const verb = verbs(app, '/api/v1/claims/:claim', REPORT_BODY_BYTES_MAX);
  const result = {
    ...frequent,
    description:
      'The same result twice gets the same response. The result of a claim that has ended gets 409.',
    answer: schemas.resultSchema,
  };
  verb(
    'progress',
    {
      ...frequent,
      summary: 'Report progress and log lines, and check for cancellation',
      body: schemas.progressSchema,
      answer: schemas.progressReplySchema,
    },
    async ({ params: { claim }, body = {}, request }) =>
      apiOf(request).call<ProgressReply>((api, done) => api.progress(claim, body, done)),
  );
  verb(
    'complete',
    { ...result, summary: 'Report that a module succeeded', body: schemas.completionSchema },
    async ({ params: { claim }, body: { files = [], ...rest } = {}, request }) => {
      const completion = { ...rest, ...(await filesOf(init, request, claim, files, true)) };
      return apiOf(request).call<ResultReply>((api, done) => api.complete(claim, completion, done));
    },
  );
  verb(
    'fail',
    { ...result, summary: 'Report that a module failed', body: schemas.failureSchema },
    async ({ params: { claim }, body: { files = [], ...rest }, request }) => {
      const kept = files.length === 0 ? {} : await filesOf(init, request, claim, files, false);
      const failure = { ...rest, ...kept };
      return apiOf(request).call<ResultReply>((api, done) => api.fail(claim, failure, done));
    },
  );
}

/** Returns the artifacts of a result. It has none if the claim has ended, as when a result is repeated. */
async function filesOf(
  { apiOf, claims, blobs }: ClaimRoutesInit,
  request: FastifyRequest,
  claim: string,
  uploads: readonly schemas.UploadedJson[],
  isWhole: boolean,
): Promise<Pick<Completion, 'files'>> {
  const caller = apiOf(request);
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
