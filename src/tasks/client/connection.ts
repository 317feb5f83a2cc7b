/** What a client shares with all its runs. */
import { isTransient, type Client } from '../../client/client.ts';
import { newRequestKey } from '../../client/request-key.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { AcceptedJson } from '../../http/views/runs.ts';
import { Batcher, type Batchable } from './batcher.ts';
import { checkNodejs } from './check-nodejs.ts';
import { withHint } from './hints.ts';
import { RunReader } from './run-reader.ts';
import { RunWaiter } from './run-waiter.ts';
import { Semaphore } from './semaphore.ts';
import { requestKeyFor } from './options.ts';

/** Writes that are in progress together share a sync of the log. */
const WRITES_AT_ONCE_MAX = 32;
/** A job joins a batch if this many submissions are in progress already. */
const UNBATCHED_MAX = 4;
/** Cancels have a lane of their own among the writes, like each task. */
const CANCELS = Symbol('cancels');

export interface Started extends AcceptedJson {
  /** The value of `performance.now()` before the request. */
  readonly sentAt: number;
}

type Send = (requestKey: string) => Promise<AcceptedJson>;

export class Connection {
  readonly client: Client;
  readonly reader: RunReader;
  readonly waiter: RunWaiter;
  readonly #writes = new Semaphore(WRITES_AT_ONCE_MAX);
  readonly #batcher = new Batcher(this.#writes);
  #starting = 0;

  constructor(client: Client) {
    this.client = client;
    this.reader = new RunReader(client);
    this.waiter = new RunWaiter(client, this.reader);
  }

  /** Starts a run under one request key, so that retries and failover start it only once. */
  async start(key: string | undefined, send: Send, job?: Batchable): Promise<Started> {
    const given = key && requestKeyFor(key);
    const isBusy = this.#starting++ >= UNBATCHED_MAX;
    try {
      if (job === undefined || !isBusy) return await this.#startAlone(given, send, job);
      const outcome = await this.#batcher.add(job, given);
      if (outcome.kind === 'failed') throw this.#withKey(withHint(outcome.error), outcome.key);
      if (outcome.kind === 'alone') return await this.#startAlone(outcome.key, send, job);
      return { ...outcome.accepted, sentAt: outcome.sentAt };
    } finally {
      this.#starting--;
    }
  }

  #startAlone(given: string | undefined, send: Send, job?: Batchable): Promise<Started> {
    return this.#writes.run(async () => {
      const key = given ?? newRequestKey(Date.now());
      try {
        const sentAt = performance.now();
        return { ...(await send(key)), sentAt };
      } catch (error) {
        throw this.#withKey(withHint(error), key);
      }
    }, job?.task);
  }

  async cancel(run: string): Promise<void> {
    checkNodejs();
    const input = { run, body: {}, requestKey: newRequestKey(Date.now()), isRepeatable: true };
    try {
      await this.#writes.run(
        () => this.client.call('POST /api/v1/runs/{run}:cancel', input),
        CANCELS,
      );
    } catch (error) {
      if (!isSkeinError(error, 'RUN_FINAL')) throw withHint(error);
    }
  }

  /** Adds the key to the error of a submission that a node may have recorded. */
  #withKey(error: unknown, key: string): unknown {
    if (!isSkeinError(error) || !isTransient(error) || error.code === 'VERSION_MISMATCH')
      return error;
    if (!this.client.hasReachedNode && error.data['mayBeDelivered'] !== true) return error;
    const advice = `The run may have started. Repeat the call with { key: '${key}' } to start it only once.`;
    return new SkeinError(error.code, `${error.message}\n${advice}`, { ...error.data, key });
  }
}
