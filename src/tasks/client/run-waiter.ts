/**
 * Waits for runs to end. An occasional run gets a stream of its own, which carries only its end.
 * Frequent ones share a stream, which saves a request each, and a node allows only 256 streams. Those
 * runs are also polled, since no event reports that a run was deleted.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Client } from '../../client/client.ts';
import { backoffMs } from '../../core/lib/backoff.ts';
import type { RunJson } from '../../http/views/runs.ts';
import type { StreamedRun } from './replay.ts';
import { hasEnded } from './run-facts.ts';
import type { RunReader } from './run-reader.ts';
import { LINGER_MS, SharedStream, type Ending } from './shared-stream.ts';

const OWN_STREAMS_MAX = 4;
/** A run is polled at these intervals while it has no stream, for example at a node's limit. */
const STREAMLESS_POLL_MS_MIN = 100;
const STREAMLESS_POLL_MS_MAX = 2000;
const POLL_MS_MIN = 5000;
const POLL_MS_MAX = 60_000;
/** The more runs wait, the later each is polled, so that polls do not add to a backlog. */
const POLL_MS_PER_RUN = 20;

export interface AwaitedRun extends StreamedRun {
  /** The name of the run, if this client has submitted it. */
  readonly name?: string | undefined;
  /** Set if the view of the run is too large to be sent with its end. */
  readonly isLarge?: boolean;
}

export class RunWaiter {
  readonly #client: Client;
  readonly #reader: RunReader;
  readonly #shared: SharedStream;
  #ownStreams = 0;
  #startedAt = -Infinity;
  /** Whether the program has waited for a run since it last had no submission in progress. */
  #hasWaited = false;
  #starting = 0;

  constructor(client: Client, reader: RunReader) {
    this.#client = client;
    this.#reader = reader;
    this.#shared = new SharedStream(client);
  }

  /**
   * Calls `start`. If runs are frequent and their results are likely to be wanted, it opens the shared
   * stream first, so that no request has to check whether the run has already ended.
   */
  async starting<T>(name: string, isAwaited: boolean, start: () => Promise<T>): Promise<T> {
    const isFrequent = performance.now() - this.#startedAt < LINGER_MS;
    this.#startedAt = performance.now();
    const release =
      isFrequent && (isAwaited || this.#hasWaited) ? this.#shared.hold(name) : undefined;
    this.#starting++;
    try {
      if (release !== undefined) await this.#shared.opening;
      return await start();
    } finally {
      if (--this.#starting === 0) this.#hasWaited = false;
      release?.();
    }
  }

  async wait(run: AwaitedRun, signal?: AbortSignal): Promise<Ending> {
    this.#hasWaited = true;
    if (this.#shared.isOpen || this.#ownStreams === OWN_STREAMS_MAX)
      return this.#onSharedStream(run, signal);
    this.#ownStreams++;
    try {
      return await this.#onOwnStream(run, signal ?? new AbortController().signal);
    } finally {
      this.#ownStreams--;
    }
  }

  async #onOwnStream(run: AwaitedRun, signal: AbortSignal): Promise<Ending> {
    for (let round = 0; ; round++) {
      // If the stream fails, the read below reports any lasting problem.
      const ending = await this.#finalEvent(run, signal).catch(() => undefined);
      if (ending !== undefined) return ending;
      const { phase } = await this.#reader.summary(run.id, signal);
      if (hasEnded(phase)) return { phase };
      const pollMs = backoffMs(STREAMLESS_POLL_MS_MIN, STREAMLESS_POLL_MS_MAX, round);
      await pause(pollMs, undefined, { signal });
    }
  }

  async #finalEvent({ id, isLarge }: AwaitedRun, signal: AbortSignal): Promise<Ending> {
    const path = `/api/v1/runs/${encodeURIComponent(id)}/events?final=${isLarge ? 'summary' : 'run'}`;
    const headers = () => ({ 'last-event-id': '0', prefer: 'events=final' });
    // The caller polls before it reconnects, because a proxy may end every stream early.
    const patience = { ms: 0 };
    let final: RunJson | undefined;
    // Reading to the end keeps the connection usable.
    for await (const { event, data } of this.#client.subscribe(path, { headers, patience, signal }))
      if (event === 'final') final = JSON.parse(data) as RunJson;
    return { phase: final!.phase, ...(!isLarge && { view: final! }) };
  }

  async #onSharedStream(run: AwaitedRun, signal: AbortSignal | undefined): Promise<Ending> {
    const { submittedAt } = run;
    let { id } = run;
    for (let round = 0; ; round++) {
      signal?.throwIfAborted();
      const { promise, resolve } = Promise.withResolvers<Ending | undefined>();
      const wake = (): void => resolve(undefined);
      const unsubscribe = this.#shared.subscribe({ id, submittedAt }, run.name, resolve);
      const firstPollMs = POLL_MS_MIN + POLL_MS_PER_RUN * this.#shared.awaitedRuns;
      const timer = setTimeout(wake, backoffMs(firstPollMs, POLL_MS_MAX, round));
      signal?.addEventListener('abort', wake);
      try {
        if (round > 0 || !this.#shared.covers(run)) {
          const { phase, runId } = await this.#reader.summary(id, signal);
          if (hasEnded(phase)) return { phase };
          // Events carry the full ID, which a merge can change.
          if (runId !== id) wake();
          id = runId;
        }
        const ending = await promise;
        if (ending !== undefined) return ending;
      } finally {
        unsubscribe();
        clearTimeout(timer);
        signal?.removeEventListener('abort', wake);
      }
    }
  }
}
