/** The `trigger` of a client that is used inside a task, on a node or in `runLocally`. */
import { hash } from 'node:crypto';
import { childJobKey } from '../../core/lib/child-job-key.ts';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import { CHILD_JOBS_AT_ONCE_MAX, type ChildJob } from '../../ports/task-host.ts';
import { DebounceOrder } from '../client/debounce-order.ts';
import { Semaphore } from '../client/semaphore.ts';
import { triggerBody } from '../client/trigger-body.ts';
import type { ConnectOptions, JobOptions, Run } from '../client/types.ts';
import { encode } from '../values/encode.ts';
import { requestKeyFor } from '../client/options.ts';

/** Starts a job, and returns the ID of its run. `input` is the encoded input. */
export type SendJob = (job: ChildJob, input: string, options: JobOptions) => Promise<string>;

/** The keys of the calls that have the same trigger and input. */
interface EqualCalls {
  count: number;
  /** A failed call may have started its job, so the next equal call takes its key. */
  readonly failed: string[];
}

/** Starts the jobs of one attempt, under keys that the next attempt derives again. */
export class ChildJobs {
  readonly #parentKey: string;
  readonly #send: SendJob;
  readonly #equalCalls = new Map<string, EqualCalls>();
  readonly #permits = new Semaphore(CHILD_JOBS_AT_ONCE_MAX);
  readonly #order = new DebounceOrder();
  readonly #pending = new Set<Promise<string>>();
  #hasEnded = false;

  /** @param parentKey The task's `idempotencyKey`. */
  constructor(parentKey: string, send: SendJob) {
    this.#parentKey = parentKey;
    this.#send = send;
  }

  /** Waits for the requests that the task has not awaited, and refuses later ones. */
  async end(): Promise<void> {
    while (this.#pending.size > 0) await Promise.allSettled(this.#pending);
    this.#hasEnded = true;
  }

  async trigger(
    { api, dataDir, token }: ConnectOptions,
    trigger: string,
    input?: unknown,
    options: JobOptions = {},
  ): Promise<Run<never>> {
    if (this.#hasEnded) refuseAfterTask();
    if ((api ?? dataDir ?? token) !== undefined)
      throw new Error(
        'a task starts jobs on its own cluster, with the rights of its run; call connect() without `api`, `dataDir` and `token`',
      );
    const body = triggerBody(trigger, input, options);
    const text = encode(input, 'input');
    const copy = structuredClone(options);
    // A position alone would drop a job if a retry saw other data. `delay` may depend on the clock.
    const { key: ownKey, debounce, mutex, unique } = options;
    const call = [this.#parentKey, trigger, text, ownKey, debounce, mutex];
    // Stored keys of calls without `unique` do not cover that option.
    const digest = hash('sha256', JSON.stringify(unique === undefined ? call : [...call, unique]));
    const equal = getOrCreate(this.#equalCalls, digest, () => ({ count: 0, failed: [] }));
    const key = ownKey
      ? requestKeyFor(ownKey)
      : (equal.failed.pop() ?? childJobKey(digest, equal.count++));
    const request = this.#order.send(trigger, debounce, () =>
      this.#permits.run(() => this.#send({ trigger, key, body }, text, copy)),
    );
    this.#pending.add(request);
    try {
      return startedRun(await request);
    } catch (error) {
      equal.failed.push(key);
      throw error;
    } finally {
      this.#pending.delete(request);
    }
  }
}

/** The methods are not enumerable, so that a task can return the run as `{ id }`. */
function startedRun(id: string): Run<never> {
  const method = { value: refuseToFollow };
  const methods: Record<Exclude<keyof Run<never>, 'id'>, PropertyDescriptor> = {
    result: method,
    progress: method,
    watch: method,
    logs: method,
    download: method,
    cancel: method,
  };
  return Object.defineProperties({ id }, methods) as Run<never>;
}

/** A parent that waited would hold the slot that its job may need. */
function refuseToFollow(): never {
  throw new Error(
    'in a task, a run has only its `id`; to get the result of another task, use `needs`',
  );
}

export function refuseInTask(): never {
  throw new Error(
    'in a task, only `trigger` works; register the other task with `skein trigger add`, or use `needs`',
  );
}

export function refuseAfterTask(): never {
  throw new Error(
    'the task has ended, so it cannot start jobs; await the code that calls `trigger`',
  );
}
