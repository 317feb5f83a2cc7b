/** The executions of the distributed orchestration API. Each is a run, whose modules are its jobs. */
import * as z from 'zod';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import { NAME_LENGTH_MAX } from '../../pipeline/limits.ts';
import * as limits from '../../records/limits.ts';
import type { NodeApi, RunSummary, RunTable } from '../../runtime/api.ts';
import { callerOf } from '../auth/guard.ts';
import { count, json } from '../views/common.ts';
import { STRONG } from './context.ts';
import { EXECUTION_JOBS_MAX, EXECUTION_WAIT_MS } from './limits.ts';
import { literally, mappedTriggers, RunBuilder } from './pipelines.ts';
import { bytesOf, cpuCores, memoryGB, workerName } from './worker-views.ts';
import { operation } from '../server/operation.ts';
import type { Services } from '../server/services.ts';

/** The keys of a job's `config` that control its scheduling. */
const scheduling = {
  requireGpu: z.boolean().exactOptional(),
  minMemoryGB: memoryGB.exactOptional(),
  minCpuCores: cpuCores.exactOptional(),
  priority: z.int().min(limits.PRIORITY_MIN).max(limits.PRIORITY_MAX).exactOptional(),
};

/** A slash would be ambiguous, because it separates a job from the modules of its pipeline. */
const jobId = z
  .string()
  .regex(/^\w[\w@.:+-]{0,99}$/, 'must be 1 to 100 letters, digits and _ @ . : + -');

const jobSchema = z.object({
  id: jobId,
  name: z.string().max(limits.DESCRIPTION_LENGTH_MAX).nullish(),
  type: workerName,
  dependsOn: z.array(jobId).max(EXECUTION_JOBS_MAX).default([]),
  config: z.object(scheduling).catchall(json).default({}),
});
type Job = z.output<typeof jobSchema>;

const executeBodySchema = z
  .object({
    workflowId: z.string().min(1).max(NAME_LENGTH_MAX),
    jobs: z.array(jobSchema).min(1).max(EXECUTION_JOBS_MAX),
    parallelism: z.int().min(1).max(limits.PARALLEL_MAX).default(10),
  })
  .meta({ examples: [{ workflowId: 'training', jobs: [{ id: 'clean', type: 'preprocessing' }] }] });

const stateShape = {
  executionId: z.string(),
  status: z.enum(['running', 'paused', 'completed', 'failed', 'cancelled']),
  startedAt: count,
  completedAt: count.exactOptional(),
};
const success = z.literal(true);
const progressSchema = z.strictObject({
  total: count,
  completed: count,
  failed: count,
  running: count,
});

export const executionOperations = [
  operation('POST /api/distributed/execute', {
    summary: 'Start an execution',
    role: 'runner',
    // The log command that creates the run also adds its audit entry.
    isAudited: false,
    description: `Responds when the execution has ended, or after ${EXECUTION_WAIT_MS / 1000} s with the status \`running\`.`,
    isWrite: true,
    body: executeBodySchema,
    answer: z.strictObject({ success, ...stateShape, jobCount: count }),
    handle: async (services, { body, request, write }) => {
      const deadline = AbortSignal.timeout(EXECUTION_WAIT_MS);
      const options = { ...write, by: callerOf(request).actor };
      const { runId } = await services.api.submit(await compileExecution(services, body), options);
      return {
        success: true,
        ...(await stateBy(services.api, runId, deadline)),
        jobCount: body.jobs.length,
      };
    },
  }),
  operation('GET /api/distributed/execute/{run}', {
    summary: 'Get the status of an execution',
    role: 'viewer',
    answer: z.strictObject({
      success,
      execution: z.strictObject({
        ...stateShape,
        workflowId: z.string(),
        progress: progressSchema,
      }),
    }),
    handle: async ({ api }, { params }) => {
      const { run, modules } = await api.table(params.run, STRONG);
      const execution = { ...stateOf(run), workflowId: run.name, progress: progressOf(modules) };
      return { success: true, execution };
    },
  }),
];

async function compileExecution(
  services: Services,
  { workflowId, jobs, parallelism }: z.output<typeof executeBodySchema>,
): Promise<RunSpec> {
  const mapped = await mappedTriggers(
    services,
    jobs.map(({ type }) => type),
  );
  const builder = new RunBuilder(services);
  try {
    for (const job of jobs) {
      const { id: name, dependsOn, config } = job;
      const module = {
        name,
        needs: [...new Set(dependsOn)],
        ...(job.name && { description: job.name }),
      };
      const trigger = mapped.get(job.type);
      if (trigger === undefined) builder.add({ ...module, ...workerKeys(job) });
      else await builder.include(module, trigger, config, Object.keys(scheduling));
    }
    return await builder.compile(workflowId, { 'max-parallel': parallelism });
  } catch (error) {
    // This API reports every invalid request with the status 400.
    if (isSkeinError(error, 'PIPELINE_INVALID') || isSkeinError(error, 'PARAM_INVALID'))
      throw new SkeinError(error.code, error.message, { status: 400, hint: '' });
    throw error;
  }
}

function workerKeys({ type, config }: Job): Parameters<RunBuilder['add']>[0] {
  const { requireGpu, minMemoryGB, minCpuCores, priority } = config;
  return {
    worker: type,
    with: literally(config),
    requires: {
      ...(requireGpu && { labels: ['gpu'] }),
      ...(minMemoryGB && { memory: `${bytesOf(minMemoryGB)}B` }),
      ...(minCpuCores && { cpu: minCpuCores }),
    },
    ...(priority && { priority }),
    retry: { attempts: 3, backoff: '5s' },
  };
}

type State = z.infer<z.ZodObject<typeof stateShape>>;

/** Waits for the end of a run until the deadline. The run exists, so this never fails the request. */
async function stateBy(api: NodeApi, executionId: string, deadline: AbortSignal): Promise<State> {
  let state: State = { executionId, status: 'running', startedAt: Date.now() };
  try {
    state = stateOf(await api.summary(executionId, { ...STRONG, signal: deadline }));
    return stateOf(await api.wait(executionId, deadline));
  } catch (error) {
    if (deadline.aborted || isSkeinError(error)) return state;
    throw error;
  }
}

function stateOf({ runId, phase, submittedAt, finishedAt }: RunSummary): State {
  return {
    executionId: runId,
    // In this API an execution is running as soon as its jobs are queued.
    status: phase === 'queued' ? 'running' : phase === 'succeeded' ? 'completed' : phase,
    startedAt: submittedAt,
    ...(finishedAt > 0 && { completedAt: finishedAt }),
  };
}

/** Counts jobs. The modules of a job's pipeline are named `JOB/MODULE`, and count as one. */
function progressOf({ name, phase }: RunTable['modules']): z.infer<typeof progressSchema> {
  const jobs = Map.groupBy(phase, (_phase, index) => name[index]!.split('/', 1)[0]);
  const progress = { total: jobs.size, completed: 0, failed: 0, running: 0 };
  for (const phases of jobs.values()) {
    const has = (...wanted: string[]): boolean => phases.some((each) => wanted.includes(each));
    const hasResult = has('succeeded', 'cached');
    if (has('claimed', 'running') || (hasResult && has('ready', 'waiting'))) progress.running++;
    else if (has('failed')) progress.failed++;
    else if (hasResult && !has('cancelled')) progress.completed++;
  }
  return progress;
}
