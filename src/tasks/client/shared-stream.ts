/**
 * One stream that reports the end of any number of runs. It lingers when nobody uses it, so that
 * calls that come one at a time share it too. It does not keep the process alive then.
 *
 * A connection asks the node to replay the ends since the oldest run that is awaited, so the runs of
 * a burst need no request each, also after a failover.
 */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { ENDS_FROM_HEADER } from '../../api/run-ends.ts';
import type { Client } from '../../client/client.ts';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import type { RunEventJson } from '../../http/views/events.ts';
import type { RunJson } from '../../http/views/runs.ts';
import { isAtOrAfter, replayHeaders, type StreamedRun } from './replay.ts';
import { hasEnded } from './run-facts.ts';

/** What is known about a run when it ends. The optional parts save a request. */
export interface Ending {
  readonly phase: string;
  readonly view?: RunJson;
  /** The output values of the module that has the run's name. */
  readonly values?: RunEventJson['values'] | undefined;
}

/** Receives undefined if events may have been missed. */
type Listener = (ending: Ending | undefined) => void;

interface Subscription {
  readonly run: StreamedRun;
  readonly listeners: Set<Listener>;
}

/** A run can end before anyone waits for it, so this many ends are remembered. */
const RECENT_ENDS_MAX = 1000;
/** An end is remembered without its values if its event is longer than this. */
const RECENT_END_LENGTH_MAX = 8192;
export const LINGER_MS = 2000;
/** An unused stream closes after this many ends of other runs, which cost more than a new stream. */
const UNUSED_ENDS_MAX = 8;
/** A submission waits at most this long for the stream. A run that overtakes it may be polled. */
const OPENING_MS_MAX = 100;
/** Subscribers rely on a new stream for this long. If it is not open by then, they poll. */
const REPLAY_WAIT_MS_MAX = 2000;

export class SharedStream {
  readonly #client: Client;
  readonly #subscriptions = new Map<string, Subscription>();
  readonly #recentEnds = new Map<string, Ending & { readonly at: number }>();
  #stop: AbortController | undefined;
  #socket: Socket | undefined;
  /** Every end since this value of `performance.now()` is remembered. */
  #coveredSince = Infinity;
  /** The ends of this run and of all later ones are remembered too, or are still to come. */
  #coveredFrom: string | undefined;
  /** Is set while subscribers rely on a stream that has not opened yet. */
  #replayWait: NodeJS.Timeout | undefined;
  #users = 0;
  #unusedEnds = 0;
  #linger: NodeJS.Timeout | undefined;
  /** Whether the last stream never opened, as at a node's limit or behind a proxy that buffers. */
  #hasFailedToOpen = false;
  /** Resolves once the stream is open, or has taken too long. */
  opening: Promise<void> | undefined;

  constructor(client: Client) {
    this.#client = client;
  }

  get isOpen(): boolean {
    return this.#socket !== undefined;
  }

  get awaitedRuns(): number {
    return this.#subscriptions.size;
  }

  /** Whether a subscriber to this run will receive its end, or be woken if it may miss it. */
  covers({ id, submittedAt }: StreamedRun): boolean {
    if (submittedAt === undefined) return false;
    if (this.#replayWait !== undefined || this.#coveredSince < submittedAt) return true;
    return this.#coveredFrom !== undefined && isAtOrAfter(id, this.#coveredFrom);
  }

  /**
   * Keeps the stream open until the returned function is called.
   * @param name The name of a run. A node adds large values for one name, so the first one counts.
   */
  hold(name: string | undefined): () => void {
    if (this.#users++ === 0) {
      clearTimeout(this.#linger);
      this.#socket?.ref();
    }
    if (this.#stop === undefined) {
      this.#stop = new AbortController();
      // The stream ends with an error when it is stopped.
      this.#follow(name, this.#stop.signal).catch(() => undefined);
    }
    return () => {
      if (--this.#users === 0) this.#beginLinger();
    };
  }

  /** Is like `hold`, and reports the end of one run. */
  subscribe(run: StreamedRun, name: string | undefined, listener: Listener): () => void {
    const runId = run.id;
    const { listeners } = getOrCreate(this.#subscriptions, runId, () => ({
      run,
      listeners: new Set<Listener>(),
    }));
    listeners.add(listener);
    if (this.#recentEnds.has(runId)) listener(this.#recentEnds.get(runId));
    const release = this.hold(name);
    return () => {
      listeners.delete(listener);
      if (listeners.size === 0) this.#subscriptions.delete(runId);
      release();
    };
  }

  #beginLinger(): void {
    this.#unusedEnds = 0;
    this.#socket?.unref();
    // Attempts to connect would keep the process alive. A subscriber that continues to wait
    // subscribes again within this turn.
    const lingerMs = this.#socket === undefined ? 0 : LINGER_MS;
    this.#linger = setTimeout(() => this.#close(), lingerMs).unref();
  }

  #close(): void {
    clearTimeout(this.#linger);
    this.#stop?.abort();
    this.#stop = undefined;
    this.#connectionChanged(undefined);
  }

  async #follow(name: string | undefined, signal: AbortSignal): Promise<void> {
    const opened = Promise.withResolvers<void>();
    this.opening = this.#hasFailedToOpen
      ? undefined
      : Promise.race([opened.promise, pause(OPENING_MS_MAX, undefined, { ref: false })]);
    if (!this.#hasFailedToOpen)
      this.#replayWait = setTimeout(() => {
        this.#replayWait = undefined;
        this.#wakeUncovered();
      }, REPLAY_WAIT_MS_MAX).unref();
    this.#hasFailedToOpen = true;
    const query = name === undefined ? '' : `?valuesOf=${encodeURIComponent(name)}`;
    const events = this.#client.subscribe(`/api/v1/events${query}`, {
      signal,
      headers: () => this.#headers(),
      // The subscribers also poll, and those requests report any lasting problem.
      patience: { ms: Infinity, alsoRetries: () => true },
      onConnection: (isOpen, response) => {
        if (signal.aborted) return;
        if (isOpen) this.#hasFailedToOpen = false;
        if (this.#users === 0) return this.#close();
        this.#connectionChanged(isOpen ? response : undefined);
        opened.resolve();
      },
    });
    // The other runs of a burst are subscribed to within this turn.
    await nextTurn();
    for await (const { data } of events) if (!signal.aborted) this.#receive(data);
  }

  #headers(): Record<string, string> {
    const awaited = Array.from(this.#subscriptions.values(), ({ run }) => run);
    return { prefer: 'events=final', ...replayHeaders(awaited) };
  }

  #connectionChanged(response: IncomingMessage | undefined): void {
    clearTimeout(this.#replayWait);
    this.#replayWait = undefined;
    this.#socket = response?.socket;
    this.#coveredSince = response === undefined ? Infinity : performance.now();
    this.#coveredFrom = response?.headers[ENDS_FROM_HEADER]?.toString();
    this.#recentEnds.clear();
    if (response !== undefined) this.#wakeUncovered();
  }

  #wakeUncovered(): void {
    for (const { run, listeners } of this.#subscriptions.values())
      if (!this.covers(run)) for (const listener of listeners) listener(undefined);
  }

  #receive(data: string): void {
    const { type, runId, phase, values } = JSON.parse(data) as RunEventJson;
    const subscription = this.#subscriptions.get(runId);
    if (type !== 'run' || !hasEnded(phase)) return;
    for (const listener of subscription?.listeners ?? []) listener({ phase, values });
    this.#remember(runId, { phase, ...(data.length <= RECENT_END_LENGTH_MAX && { values }) });
    if (this.#users === 0 && ++this.#unusedEnds > UNUSED_ENDS_MAX) this.#close();
  }

  #remember(runId: string, ending: Ending): void {
    this.#recentEnds.set(runId, { ...ending, at: performance.now() });
    if (this.#recentEnds.size <= RECENT_ENDS_MAX) return;
    const [oldest, { at }] = this.#recentEnds.entries().next().value!;
    this.#recentEnds.delete(oldest);
    this.#coveredSince = Math.max(this.#coveredSince, at);
    this.#coveredFrom = undefined;
  }
}
