/** Reads runs over a bounded number of connections. */
import type { Client } from '../../client/client.ts';
import { isSkeinError } from '../../errors.ts';
import type { RunProgressJson } from '../../http/views/events.ts';
import type { RunResultsJson } from '../../http/views/results.ts';
import type { RunJson, RunSummaryJson } from '../../http/views/runs.ts';
import { TASK_VARIABLE } from '../names.ts';
import { hasEnded } from './run-facts.ts';
import { Semaphore } from './semaphore.ts';

const READS_AT_ONCE_MAX = 16;

export class RunReader {
  readonly #client: Client;
  readonly #reads = new Semaphore(READS_AT_ONCE_MAX);

  constructor(client: Client) {
    this.#client = client;
  }

  async summary(run: string, signal?: AbortSignal): Promise<RunSummaryJson> {
    const table = await this.#localFirst(
      (consistency) =>
        this.#client.call('GET /api/v1/runs/{run}/table', { run, query: { consistency }, signal }),
      () => true,
      signal,
    );
    return table.run;
  }

  /** Returns a run that is known to have ended, without the values that are unavailable. */
  ended(run: string, signal?: AbortSignal): Promise<RunJson> {
    return this.#localFirst(
      (consistency) =>
        this.#client.call('GET /api/v1/runs/{run}', {
          run,
          query: { consistency, partial: 'true' },
          signal,
        }),
      ({ phase }) => hasEnded(phase),
      signal,
    );
  }

  /** Returns the rows of a run that is known to have ended, including those that lack values. */
  results(run: string, signal?: AbortSignal): Promise<RunResultsJson> {
    const input = { run, query: { consistency: 'strong', partial: 'true' }, signal } as const;
    return this.#read(() => this.#client.call('GET /api/v1/runs/{run}/results', input), signal);
  }

  progress(run: string, signal?: AbortSignal): Promise<RunProgressJson> {
    return this.#read(
      () => this.#client.call('GET /api/v1/runs/{run}/progress', { run, signal }),
      signal,
    );
  }

  /** Whether the run was compiled from tasks. That is assumed if its specification has expired. */
  async isOfTasks(run: string, signal?: AbortSignal): Promise<boolean> {
    try {
      const { modules } = await this.#read(
        () => this.#client.call('GET /api/v1/runs/{run}/spec', { run, signal }),
        signal,
      );
      return modules.some(({ env }) => TASK_VARIABLE in env);
    } catch (error) {
      if (isSkeinError(error, 'RUN_SPEC_GONE')) return true;
      throw error;
    }
  }

  /** Reads the node's own state, and the leader's if the node is behind. */
  async #localFirst<T>(
    read: (consistency: 'local' | 'strong') => Promise<T>,
    isCurrent: (answer: T) => boolean,
    signal: AbortSignal | undefined,
  ): Promise<T> {
    try {
      const answer = await this.#read(() => read('local'), signal);
      if (isCurrent(answer)) return answer;
    } catch (error) {
      if (!isSkeinError(error, 'RUN_NOT_FOUND')) throw error;
    }
    return this.#read(() => read('strong'), signal);
  }

  #read<T>(read: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    return this.#client.patiently(() => this.#reads.run(read), signal);
  }
}
