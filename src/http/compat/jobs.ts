/** The jobs of the job queue API. Each job is a run, and its ID is the run's ID. */
import { randomUUID } from 'node:crypto';
import type { FastifyReply, FastifyRequest } from 'fastify';
import * as z from 'zod';
import type { Json } from '../../core/cell/spec/types.ts';
import type { RunId } from '../../core/lib/ids.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { RunJob } from '../../records/automation/job.ts';
import type { SubmitOptions } from '../../runtime/api.ts';
import { fireTrigger } from '../../features/triggers/io/fire-trigger.ts';
import { callerOf } from '../auth/guard.ts';
import { count } from '../views/common.ts';
import { describeClaim } from '../../features/http-workers/http/claim.ts';
import { storeOutputs } from '../../features/http-workers/http/outputs.ts';
import { STRONG } from './context.ts';
import {
  JOB_TYPE,
  jobBodySchema,
  jobSchema,
  parseJobId,
  presentClaim,
  presentJob,
  resultBodySchema,
  type JobJson,
} from './job-views.ts';
import { JOBS_LISTED_MAX, SUBMIT_TIME_WAIT_MS } from './limits.ts';
import { conflict, literally, mappedTriggers, RunBuilder } from './pipelines.ts';
import { operation } from '../server/operation.ts';
import type { Services } from '../server/services.ts';

/** A larger field of a result becomes a file, if the module has outputs. */
const INLINE_VALUE_BYTES_MAX = 4 * 1024;

/** The fields of a result that become output values, or artifacts if they are too large. */
const RESULT_FIELDS = ['metrics', 'analyzer_output'] as const;
const RESULT_OUTPUTS = RESULT_FIELDS.map((field) => ({
  name: `${field}_file`,
  pattern: `${field}.json`,
  optional: true,
}));

const jobListSchema = z.strictObject({
  jobs: z.array(jobSchema),
  count,
  truncated: z.literal(true).exactOptional(),
});

export const jobOperations = [
  operation('POST /jobs', {
    summary: 'Create a job',
    role: 'runner',
    // The log command that creates the run also adds its audit entry.
    isAudited: false,
    isWrite: true,
    body: jobBodySchema,
    answer: jobSchema,
    status: 201,
    handle: async (services, { body, request, write }) => {
      const options = { ...write, by: callerOf(request).actor };
      const runId = await submitJob(services, body, options);
      // An agent may have taken the job already, but scripts expect the state that it was created in.
      const submittedAt = await submitTimeOf(services, runId);
      const { scenario, confidence, parameters } = body;
      return {
        id: runId,
        scenario,
        confidence: confidence ?? '',
        ...(parameters && { parameters }),
        status: 'pending',
        created_at: new Date(submittedAt).toISOString(),
        retry_count: 0,
      };
    },
  }),
  operation('GET /jobs', {
    summary: 'List the jobs, oldest first',
    role: 'viewer',
    description: `Returns the newest ${JOBS_LISTED_MAX} jobs at most. \`truncated\` is set if there are more.`,
    answer: jobListSchema,
    handle: async (services) => listJobs(services),
  }),
  operation('GET /jobs/next', {
    summary: 'Take the next job',
    role: 'worker',
    description:
      'Returns the job both at the top level and as `job`, or `{"job":null}`. An agent that still holds a job gets the same one again.',
    query: z.object({ node_id: z.string().min(1) }),
    answer: jobSchema.partial().extend({ job: jobSchema.nullable() }),
    handle: async (services, { query, request, reply }) => {
      refuseAccidentalClaim(request);
      const job = await nextJob(services, query.node_id, reply);
      return { ...job, job };
    },
  }),
  operation('POST /results', {
    summary: 'Report the result of a job',
    role: 'worker',
    isAudited: false,
    description:
      'It is 409 if the job was cancelled, or has been requeued in the meantime. `node_id` is required once several agents have taken the job.',
    body: resultBodySchema,
    answer: z.strictObject({ status: z.literal('success') }),
    handle: async (services, { body, request }) => {
      await recordResult(services, request, body);
      return { status: 'success' };
    },
  }),
];

async function submitJob(
  services: Services,
  body: z.output<typeof jobBodySchema>,
  options: SubmitOptions,
): Promise<RunId> {
  const { scenario } = body;
  const [confidence, parameters] = [body.confidence ?? '', body.parameters ?? {}];
  const job: RunJob = { scenario, confidence, parameters: JSON.stringify(parameters) };
  const trigger = (await mappedTriggers(services, [scenario])).get(scenario);
  if (trigger === undefined) {
    const builder = new RunBuilder(services);
    builder.add({
      name: JOB_TYPE,
      worker: JOB_TYPE,
      with: literally({ scenario, confidence, parameters }),
      // The original server has no timeout, and a transcoding job can take hours.
      timeout: '24h',
      outputs: Object.fromEntries(
        RESULT_OUTPUTS.map(({ name, pattern }) => [name, { path: pattern, optional: true }]),
      ),
    });
    return (await services.api.submit({ ...(await builder.compile(scenario)), job }, options))
      .runId;
  }
  const { requestKey = randomUUID(), by, isAbandoned } = options;
  const answer = await fireTrigger(
    services.api.triggers,
    services.blobs,
    trigger,
    { occasion: { kind: 'manual', id: requestKey }, isAbandoned, ...(by && { by }) },
    {
      params: parameters,
      job,
      secretOf: services.secretOf,
    },
  );
  if (answer.outcome !== 'skipped') return answer.runId;
  throw conflict(`The trigger ${trigger.name} started no run: ${answer.message}`);
}

/** The run exists, so an error here would make the client retry and run the job twice. */
async function submitTimeOf({ api }: Services, runId: RunId): Promise<number> {
  const now = Date.now();
  const signal = AbortSignal.timeout(SUBMIT_TIME_WAIT_MS);
  try {
    return (await api.summary(runId, { ...STRONG, signal })).submittedAt;
  } catch (error) {
    if (signal.aborted || isSkeinError(error)) return now;
    throw error;
  }
}

async function listJobs({ api }: Services): Promise<z.infer<typeof jobListSchema>> {
  const { runs, next } = await api.runList({ ...STRONG, limit: JOBS_LISTED_MAX, jobsOnly: true });
  const jobs = runs.toReversed().flatMap((run) => (run.job ? [presentJob(run, run.job)] : []));
  return { jobs, count: jobs.length, ...(next !== '' && { truncated: true }) };
}

/** This GET changes the cluster, so neither a probe nor another site's page may send it. */
function refuseAccidentalClaim({ method, headers }: FastifyRequest): void {
  if (method === 'HEAD')
    throw new SkeinError('REQUEST_INVALID', 'Method not allowed: HEAD /jobs/next; allowed: GET', {
      status: 405,
      headers: { allow: 'GET' },
    });
  if (headers['sec-fetch-site']?.endsWith('-site') === true)
    throw new SkeinError('UNAUTHORISED', 'Cross-origin requests are not allowed');
}

/**
 * An agent runs one job at a time, so if it asks while it holds one, a reply or a result was lost.
 * All its polls therefore share a key, which returns that claim again.
 */
async function nextJob(
  services: Services,

  worker: string,
  { raw, request }: FastifyReply,
): Promise<JobJson | null> {
  const { api, call } = services.workersOf(request);
  const claim = await services.agentPolls.wait(api, { worker, key: 'jobs-next', waitMs: 0 }, raw);
  if (claim === null) return null;
  let payload: Json;
  try {
    payload = describeClaim(claim.execution).with;
  } catch (error) {
    if (!(error instanceof SkeinError)) throw error;
    const { code, message } = error;
    await call('fail', claim.id, { code, message });
    return null;
  }
  return presentClaim(claim, payload, await services.api.summary(claim.runId, STRONG));
}

async function recordResult(
  services: Services,
  request: FastifyRequest,
  result: z.output<typeof resultBodySchema>,
): Promise<void> {
  const target = {
    ...parseJobId(result.job_id),
    ...(result.node_id && { worker: result.node_id }),
  };
  const { call } = services.workersOf(request);
  const claim = await call('findClaim', target);
  // A module with `worker: job` in a pipeline does not declare the outputs for large fields.
  const { job, trigger } = await services.api.summary(target.run, STRONG);
  const outputs = job !== undefined && trigger === undefined ? RESULT_OUTPUTS : [];
  const values: Record<string, Json> = {};
  const uploads = [];
  for (const field of RESULT_FIELDS) {
    const value = result[field];
    if (value == null) continue;
    const bytes = Buffer.from(JSON.stringify(value));
    if (bytes.length <= INLINE_VALUE_BYTES_MAX || outputs.length === 0) values[field] = value;
    else {
      const { cid } = await services.blobs.putBytes(bytes);
      uploads.push({ path: `${field}.json`, cid, executable: false });
    }
  }
  const files = await storeOutputs(outputs, uploads, services.blobs, result.status === 'completed');
  const message = result.error || 'the agent reported a failure';
  const { recorded } = await (result.status === 'completed'
    ? call('complete', claim, { values, files })
    : call('fail', claim, { values, files, message }));
  if (result.status === 'completed' && recorded === 'failed')
    throw conflict(
      'The result was recorded as a failure, because its outputs are missing or invalid',
      `Run \`skein runs view ${target.run}\` for the reason.`,
    );
}
