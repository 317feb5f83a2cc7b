/** Cuts the jobs of a request into batches. See src/core/cell/batches/DESIGN.md. */
import { supports } from '../../core/cell/spec/level.ts';
import type { JobReply } from '../../core/cell/spec/reply.ts';
import type { Reply } from '../../core/cell/spec/types.ts';
import { isSkeinError, SkeinError, type ErrorCode } from '../../errors.ts';
import type { JobSettings } from '../../records/automation/job-settings.ts';
import type { NodeRuntime } from '../node-runtime.ts';
import { JobOrder } from './job-order.ts';
import { utf8Length } from '../../core/lib/json-text.ts';
import { ENTRY_DATA_BYTES_MAX } from '../../protocol/limits.ts';

/** The jobs of a batch take at most this much of an entry, which leaves space for their task's run. */
const BATCH_BYTES_MAX = ENTRY_DATA_BYTES_MAX / 2;
/** A job takes at most this much beside its key, its input and the keys of its limits. */
const JOB_BYTES = 200;

type Batched = { readonly job: JobSettings } & (
  | { readonly occasion: string }
  | { readonly requestKey: string }
);

/** The reply to a job, the error of its batch, or undefined if it must be sent alone. */
export type JobOutcome = Exclude<JobReply, { type: 'error' }> | SkeinError | undefined;

/**
 * Sends the jobs in order, and returns their outcomes in that order. A batch that is resent may be
 * overtaken, so one waits for the earlier ones that have one of its `debounce` or `unique` values.
 */
export async function sendInBatches<Job extends Batched>(
  runtime: NodeRuntime,
  jobs: readonly Job[],
  send: (batch: Job[]) => Promise<Reply>,
): Promise<JobOutcome[]> {
  if (!supports(runtime.cellLevel, 'jobBatches')) return jobs.map(() => undefined);
  const order = new JobOrder();
  const outcomesOf = async (batch: Job[]): Promise<JobOutcome[]> => {
    try {
      const settings = batch.map(({ job }) => job);
      const { replies } = (await order.send(settings, () => send(batch))) as Extract<
        Reply,
        { type: 'jobs' }
      >;
      return replies.map(outcomeOf);
    } catch (error) {
      if (!isSkeinError(error)) throw error;
      // The node may have joined an older cell meanwhile.
      return batch.map(() => (error.code === 'VERSION_MISMATCH' ? undefined : error));
    }
  };
  return (await Promise.all(batchesOf(jobs, runtime.batchSize()).map(outcomesOf))).flat();
}

function outcomeOf(reply: JobReply): JobOutcome {
  return reply.type === 'error' ? new SkeinError(reply.code as ErrorCode, reply.message) : reply;
}

export function batchesOf<Job extends Batched>(jobs: readonly Job[], sizeMax: number): Job[][] {
  const batches: Job[][] = [];
  let total = Infinity;
  for (const one of jobs) {
    const bytes = bytesOf(one);
    if (total + bytes > BATCH_BYTES_MAX || batches.at(-1)!.length === sizeMax) {
      batches.push([]);
      total = 0;
    }
    batches.at(-1)!.push(one);
    total += bytes;
  }
  return batches;
}

function bytesOf(one: Batched): number {
  const { input = '', limits = [] } = one.job;
  const key = 'occasion' in one ? one.occasion : one.requestKey;
  const texts = [key, input, ...limits.map((limit) => limit.key)];
  return texts.reduce((sum, text) => sum + utf8Length(text), JOB_BYTES);
}
