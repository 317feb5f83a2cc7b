/** What the routes share that start several jobs in one request. Each job is a run of its own. */
import type { FastifyRequest } from 'fastify';
import * as z from 'zod';
import { BATCH_JOBS_MAX } from '../../api/job-batches.ts';
import { submittedTaskOf } from '../../core/cell/spec/submitted-task.ts';
import { usesShares } from '../../core/cell/spec/shares/uses-shares.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import { paced } from '../../io/pace.ts';
import { VALUE_BYTES_MAX } from '../../pipeline/limits.ts';
import { JobOrder } from '../../runtime/client/job-order.ts';
import { countAgain } from '../auth/guard.ts';
import { problemOf } from '../server/problem.ts';
import { requestKeySchema } from '../server/schemas.ts';
import { problemSchema } from '../views/common.ts';
import { acceptedSchema, type AcceptedJson } from '../views/runs.ts';
import type { JobSettings } from '../../records/automation/job-settings.ts';

/** Checking a job costs this many steps of a turn's budget. */
const CHECK_STEPS = 20;
/** Starting a job alone costs this many steps of a turn's budget, and one more for so many characters. */
const JOB_STEPS = 300;
const LENGTH_PER_STEP = 32;
/** A job that starts alone writes its run to the log, so a batch of a large run must be short. */
const BATCH_LENGTH_MAX = 16 * 1024 * 1024;

export const jobOptionsShape = {
  delay: z.string().max(64).exactOptional().meta({
    description: 'Starts a task after a duration such as `2h`, or at an ISO 8601 time',
  }),
  debounce: z.string().exactOptional().meta({
    description: 'Cancels the jobs of this task and key whose `delay` has not ended',
  }),
  unique: z.string().exactOptional().meta({
    description: 'Returns the unfinished job of this task and value, if there is one',
  }),
  mutex: z.string().exactOptional().meta({ description: 'A lock that the task holds' }),
  limit: z
    .strictObject({ key: z.string(), max: z.int(), per: z.string().exactOptional() })
    .exactOptional()
    .meta({
      description:
        'Starts the task only while fewer than `max` modules hold `key`, or have started with it in the duration `per`',
    }),
};

const jobSchema = z.strictObject({
  requestKey: requestKeySchema,
  params: z
    .strictObject({ input: z.string().max(VALUE_BYTES_MAX).exactOptional() })
    .exactOptional(),
  ...jobOptionsShape,
});

export const jobsSchema = z.array(jobSchema).min(1).max(BATCH_JOBS_MAX);

export const batchAnswerSchema = z.strictObject({
  jobs: z
    .array(
      z.strictObject({
        accepted: acceptedSchema.exactOptional(),
        refused: problemSchema.exactOptional(),
      }),
    )
    .meta({ description: 'The answer that each job would have got alone, in order' }),
});

export type BatchedJob = z.infer<typeof jobSchema>;
export type BatchAnswerJson = z.infer<typeof batchAnswerSchema>;

export type Started = Omit<AcceptedJson, 'status' | 'requestKey'>;

/** How the jobs of one request start. */
export interface JobStarter {
  /**
   * Checks a job, and returns what it adds to the run of its task.
   * @returns undefined if its run must be compiled, so that it cannot share a log entry.
   * @throws SkeinError if the job is refused
   */
  settingsOf(job: BatchedJob): JobSettings | undefined;
  /** Returns the answer or error of each job, or undefined for one that must start alone. */
  together(jobs: readonly CheckedJob[]): Promise<(Started | SkeinError | undefined)[]>;
  alone(job: BatchedJob): Promise<Started>;
}

export interface CheckedJob {
  readonly requestKey: string;
  readonly job: JobSettings;
}

type Outcome = { readonly accepted: AcceptedJson } | { readonly error: unknown };

export const BATCH_DESCRIPTION =
  "Each job is a run with its own `requestKey`, is accepted or refused on its own, and counts towards the token's rate. After a 429 none has started, and after a 503 some may have, so repeat the whole request.";

/**
 * @throws SkeinError if the run cannot be batched, the node is too busy for all of the jobs, or the
 * outcome of any is unknown
 */
export async function startJobs(
  request: FastifyRequest,
  spec: RunSpec,
  given: readonly BatchedJob[],
  starter: JobStarter,
): Promise<BatchAnswerJson> {
  if (submittedTaskOf(spec) === undefined || usesShares(spec))
    throw new SkeinError(
      'REQUEST_INVALID',
      `${spec.name} cannot be started in a batch, which takes only a task without files on a share`,
    );
  const jobs = given.map((job) => ({ ...job, requestKey: job.requestKey.replaceAll('"', '') }));
  const { length } = JSON.stringify(spec);
  if (length * jobs.length > BATCH_LENGTH_MAX)
    throw new SkeinError(
      'REQUEST_TOO_LARGE',
      `${jobs.length} runs of ${length} characters exceed the ${BATCH_LENGTH_MAX} of a batch; send fewer at once`,
    );
  await paced(jobs.length * CHECK_STEPS);
  const checked = jobs.map((job, position) => check(request, starter, job, position));
  const early = await startTogether(starter, jobs, checked);
  const attempts: Promise<Outcome>[] = [];
  const order = new JobOrder();
  for (const [position, job] of jobs.entries()) {
    // One job at a time waits for the budget, so that other batches and streams get their share.
    if (early[position] === undefined) await paced(JOB_STEPS + length / LENGTH_PER_STEP);
    attempts.push(Promise.resolve(early[position] ?? startAlone(starter, job, order)));
  }
  const outcomes = await Promise.all(attempts);
  const answers = outcomes.map(answerOf);
  // A client waits for a refused batch as a whole, but might send its refused jobs one by one.
  if (outcomes.every(mustWait)) throw outcomes[0]!.error;
  return { jobs: answers };
}

type Checked = { readonly settings: JobSettings | undefined } | { readonly error: unknown };

function check(
  request: FastifyRequest,
  starter: JobStarter,
  job: BatchedJob,
  position: number,
): Checked {
  try {
    if (position > 0) countAgain(request);
    return { settings: starter.settingsOf(job) };
  } catch (error) {
    return { error };
  }
}

/** Returns the outcome of each job, or undefined for one that is left to start alone. */
async function startTogether(
  starter: JobStarter,
  jobs: readonly BatchedJob[],
  checked: readonly Checked[],
): Promise<(Outcome | undefined)[]> {
  const valid = checked.flatMap((one, position) =>
    'error' in one ? [] : { requestKey: jobs[position]!.requestKey, job: one.settings },
  );
  // `debounce` and `unique` depend on the order, so no job may overtake one that starts alone.
  const canShare =
    valid.length > 1 && valid.every((one): one is CheckedJob => one.job !== undefined);
  const answers = (canShare ? await starter.together(valid) : []).values();
  return checked.map((one, position) => {
    if ('error' in one) return one;
    const answer = answers.next().value;
    return isSkeinError(answer) ? { error: answer } : answer && accepted(answer, jobs[position]!);
  });
}

function startAlone(starter: JobStarter, job: BatchedJob, order: JobOrder): Promise<Outcome> {
  const start = async (): Promise<Outcome> => {
    try {
      return accepted(await starter.alone(job), job);
    } catch (error) {
      // A job with a permanent refusal is not sent again, so it need not stop the later ones.
      if (mustWait({ error }) || problemOf(error).status === 503) throw error;
      return { error };
    }
  };
  return order.send([job], start).catch((error: unknown) => ({ error }));
}

function accepted(started: Started, { requestKey }: BatchedJob): Outcome {
  return { accepted: { ...started, requestKey, status: 'pending' } };
}

function mustWait(outcome: Outcome): outcome is { readonly error: SkeinError } {
  return (
    'error' in outcome && isSkeinError(outcome.error) && outcome.error.data['retryable'] === true
  );
}

/** @throws The job's error, if it may have started or the error is a bug. */
function answerOf(outcome: Outcome): BatchAnswerJson['jobs'][number] {
  if ('accepted' in outcome) return outcome;
  const { error } = outcome;
  const refused = problemOf(error);
  if (!isSkeinError(error) || (refused.status === 503 && error.code !== 'VERSION_MISMATCH'))
    throw error;
  return { refused };
}
