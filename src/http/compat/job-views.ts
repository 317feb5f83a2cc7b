/** The JSON forms of jobs in the job queue API. Unknown request fields are ignored, as its clients expect. */
import * as z from 'zod';
import type { Json } from '../../core/cell/spec/types.ts';
import { JOB_PARAMETERS_LENGTH_MAX } from '../../records/automation/trigger-limits.ts';
import { isRecord } from '../../records/json.ts';
import { NAME_LENGTH_MAX } from '../../records/limits.ts';
import type { RunSummary } from '../../runtime/api.ts';
import type { Claim, ClaimSummary } from '../../features/http-workers/runtime/api.ts';
import { count, timeText, values } from '../views/common.ts';
import { parsedOrNull } from '../../features/http-workers/runtime/views.ts';

/**
 * The type of work and the module name of every job. Agents take only this type, because they would
 * treat any other module as a scenario.
 */
export const JOB_TYPE = 'job';

export const jobBodySchema = z
  .object({
    scenario: z.string().min(1).max(NAME_LENGTH_MAX),
    confidence: z.string().max(NAME_LENGTH_MAX).nullish(),
    parameters: values
      .refine(
        (parameters) => JSON.stringify(parameters).length <= JOB_PARAMETERS_LENGTH_MAX,
        `must have at most ${JOB_PARAMETERS_LENGTH_MAX} characters as JSON`,
      )
      .nullish(),
  })
  .meta({ examples: [{ scenario: '720p', confidence: 'auto', parameters: { duration: 30 } }] });

export const resultBodySchema = z
  .object({
    job_id: z.string().min(1),
    node_id: z.string().nullish(),
    status: z.enum(['completed', 'failed']),
    metrics: values.nullish(),
    analyzer_output: values.nullish(),
    error: z.string().nullish(),
  })
  .meta({ examples: [{ job_id: 'ab3d', status: 'completed', metrics: { fps: 60 } }] });

export const jobSchema = z
  .strictObject({
    id: z.string(),
    scenario: z.string(),
    confidence: z.string(),
    parameters: values.exactOptional(),
    status: z.enum(['pending', 'running', 'completed', 'failed']),
    node_id: z.string().exactOptional(),
    created_at: z.iso.datetime(),
    started_at: z.iso.datetime().exactOptional(),
    completed_at: z.iso.datetime().exactOptional(),
    retry_count: count,
    error: z.string().exactOptional(),
  })
  .meta({ id: 'QueueJob' });
export type JobJson = z.infer<typeof jobSchema>;

export function presentJob(run: RunSummary, job: NonNullable<RunSummary['job']>): JobJson {
  const { modules, startedAt, finishedAt } = run;
  const parameters = objectOf(parsedOrNull(job.parameters));
  // A job whose agent went silent waits again, although its run has started.
  const isWaiting = finishedAt === 0 && modules.ready + modules.waiting === modules.total;
  return {
    id: run.runId,
    scenario: job.scenario,
    confidence: job.confidence,
    ...(Object.keys(parameters).length > 0 && { parameters }),
    status: isWaiting ? 'pending' : run.status,
    ...(job.worker !== '' && { node_id: job.worker }),
    created_at: timeText(run.submittedAt)!,
    ...(startedAt > 0 && !isWaiting && { started_at: timeText(startedAt)! }),
    ...(finishedAt > 0 && { completed_at: timeText(finishedAt)! }),
    retry_count: job.retries,
    ...(run.status === 'failed' && { error: job.error || run.reason || run.phase }),
  };
}

/** A claim may also be for a module with `worker: job` in an ordinary pipeline. */
export function presentClaim(claim: Claim, payload: Json, run: RunSummary): JobJson {
  const { scenario, confidence, parameters } = objectOf(payload);
  return {
    id: jobIdOf(claim),
    scenario: typeof scenario === 'string' ? scenario : claim.module,
    confidence: typeof confidence === 'string' ? confidence : '',
    parameters: objectOf(parameters),
    status: 'running',
    node_id: claim.worker,
    created_at: timeText(run.submittedAt)!,
    started_at: timeText(claim.claimedAt)!,
    retry_count: run.job?.retries ?? claim.execution.attempt - 1,
  };
}

export function jobIdOf({ runId, module }: ClaimSummary): string {
  return module === JOB_TYPE ? runId : `${runId}/${module}`;
}

export function parseJobId(id: string): { readonly run: string; readonly module: string } {
  const slash = id.indexOf('/');
  return slash === -1
    ? { run: id, module: JOB_TYPE }
    : { run: id.slice(0, slash), module: id.slice(slash + 1) };
}

export function objectOf(value: Json | undefined): Record<string, Json> {
  return isRecord(value) ? value : {};
}
