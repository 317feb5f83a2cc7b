/**
 * Sends the jobs of one task that are waiting for their turn in one request. Whatever a batch cannot
 * settle is left to a request of its own with the same key, which handles proxies that refuse the
 * route, and lost uploads.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { BATCH_JOBS_MAX } from '../../api/job-batches.ts';
import { isTransient } from '../../client/client.ts';
import { nodeError } from '../../client/connection/responses.ts';
import { newRequestKey } from '../../client/request-key.ts';
import { factsOf } from '../../client/retry/failure.ts';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import { isSkeinError } from '../../errors.ts';
import type { BatchAnswerJson, BatchedJob } from '../../http/submissions/job-batch.ts';
import type { AcceptedJson } from '../../http/views/runs.ts';
import type { Semaphore } from './semaphore.ts';

/** Later jobs of a task wait for these, so that batches grow with the load and need no timer. */
const BATCHES_AT_ONCE_MAX = 2;
/** A batch takes no more jobs once their inputs have this many characters. */
const BATCH_LENGTH_MAX = 128 * 1024;

/** What the request of a batch has in addition to its body. */
export interface BatchCall {
  /** Marks the request as a write, which the retry loop does not take across a partition. */
  readonly requestKey: string;
  readonly isRepeatable: true;
  readonly isNewRoute: true;
  readonly signalUntilSent: AbortSignal;
}

export interface Batchable {
  /** The task, or the name of its trigger. */
  readonly task: object | string;
  readonly job: Omit<BatchedJob, 'requestKey'>;
  readonly signal?: AbortSignal | undefined;
  /** Returns undefined if the runs of this task cannot share a request. */
  readonly send: (jobs: BatchedJob[], call: BatchCall) => Promise<BatchAnswerJson | undefined>;
}

type Verdict =
  | { readonly kind: 'accepted'; readonly accepted: AcceptedJson }
  | { readonly kind: 'failed'; readonly error: unknown }
  | { readonly kind: 'alone' };

/** `later`: the node has not recorded the job, and asks the client to wait. */
type JobAnswer = Verdict | { readonly kind: 'later' };

type Outcome = Verdict & { readonly key: string; readonly sentAt: number };

interface Waiting extends Batchable {
  readonly key: string | undefined;
  readonly done: (outcome: Outcome) => void;
}

interface Queue {
  readonly jobs: Waiting[];
  senders: number;
}

const ALONE: Verdict = { kind: 'alone' };

export class Batcher {
  readonly #writes: Semaphore;
  readonly #queues = new Map<Batchable['task'], Queue>();

  /** @param writes A batch counts as one of these. */
  constructor(writes: Semaphore) {
    this.#writes = writes;
  }

  /** @param key By default, one is made when the job is sent, because an old key may have expired. */
  add(job: Batchable, key: string | undefined): Promise<Outcome> {
    const queue = getOrCreate(this.#queues, job.task, () => ({ jobs: [], senders: 0 }));
    if (queue.senders < BATCHES_AT_ONCE_MAX) void this.#drain(job.task, queue);
    return new Promise((done) => queue.jobs.push({ ...job, key, done }));
  }

  async #drain(task: Batchable['task'], queue: Queue): Promise<void> {
    queue.senders++;
    do {
      await nextTurn();
      const later = await this.#writes.run(() => sendBatch(takeBatch(queue.jobs)), task);
      queue.jobs.unshift(...later);
    } while (queue.jobs.length > 0);
    if (--queue.senders === 0) this.#queues.delete(task);
  }
}

function takeBatch(jobs: Waiting[]): Waiting[] {
  let [count, length] = [0, 0];
  while (count < Math.min(jobs.length, BATCH_JOBS_MAX) && length < BATCH_LENGTH_MAX)
    length += jobs[count++]!.job.params?.input?.length ?? 0;
  return jobs.splice(0, count);
}

/** Returns the jobs for a later batch, with the keys that they were sent under. */
async function sendBatch(batch: readonly Waiting[]): Promise<Waiting[]> {
  const sentAt = performance.now();
  const jobs = batch.map(({ job, key = newRequestKey(Date.now()) }) => ({
    ...job,
    requestKey: key,
  }));
  const verdicts = batch.length > 1 ? await verdictsOf(batch, jobs) : [];
  // Without progress, the retry loop of a single request must bound the wait.
  const hasProgressed = verdicts.some(({ kind }) => kind === 'accepted');
  const later: Waiting[] = [];
  for (const [position, waiting] of batch.entries()) {
    const [verdict, key] = [verdicts[position] ?? ALONE, jobs[position]!.requestKey];
    if (verdict.kind !== 'later') waiting.done({ ...verdict, key, sentAt });
    else if (hasProgressed) later.push({ ...waiting, key });
    else waiting.done({ ...ALONE, key, sentAt });
  }
  return later;
}

async function verdictsOf(batch: readonly Waiting[], jobs: BatchedJob[]): Promise<JobAnswer[]> {
  // An aborted job must not be sent, so it breaks up a batch that no node has received yet.
  const signalUntilSent = AbortSignal.any(batch.flatMap(({ signal }) => signal ?? []));
  try {
    signalUntilSent.throwIfAborted();
    const requestKey = newRequestKey(Date.now());
    const call: BatchCall = { requestKey, isRepeatable: true, isNewRoute: true, signalUntilSent };
    const answer = await batch[0]!.send(jobs, call);
    return answer?.jobs.map(verdictOfJob) ?? [];
  } catch (error) {
    // The retry loop has given up, and would do so again for each job.
    const isOutage = isTransient(error) && !isSkeinError(error, 'VERSION_MISMATCH');
    return jobs.map(() =>
      isOutage && error !== signalUntilSent.reason ? { kind: 'failed', error } : ALONE,
    );
  }
}

function verdictOfJob({ accepted, refused }: BatchAnswerJson['jobs'][number]): JobAnswer {
  if (accepted !== undefined) return { kind: 'accepted', accepted };
  const error = refused && nodeError({ statusCode: refused.status, headers: {} }, refused);
  if (error === undefined || error.code === 'BLOB_NOT_FOUND') return ALONE;
  if (factsOf(error).retryable === true) return { kind: 'later' };
  return isTransient(error) ? ALONE : { kind: 'failed', error };
}
