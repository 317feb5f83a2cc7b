/** One stream of all runs' events, which reports the end of any number of runs. */
import type { Client } from '../../client/client.ts';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import type { RunEventJson } from '../../http/views/events.ts';
import type { RunJson } from '../../http/views/runs.ts';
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
  readonly listeners: Set<Listener>;
  values?: Ending['values'];
}

/** A run can end before the response to its submission arrives, so this many ends are remembered. */
const EARLY_ENDS_MAX = 1000;

export class SharedStream {
  readonly #client: Client;
  readonly #subscriptions = new Map<string, Subscription>();
  readonly #earlyEnds = new Map<string, Ending>();
  #stop: AbortController | undefined;
  #openedAt = Infinity;

  constructor(client: Client) {
    this.#client = client;
  }

  get isInUse(): boolean {
    return this.#stop !== undefined;
  }

  /** Whether the stream has been open since this value of `performance.now()`. */
  covers(since: number): boolean {
    return this.#openedAt < since;
  }

  /**
   * Returns a function that unsubscribes. The stream is open while it has subscribers.
   * @param name The name of the run. A node adds values for one name, so the first subscriber's counts.
   */
  subscribe(runId: string, name: string | undefined, listener: Listener): () => void {
    const { listeners } = getOrCreate(this.#subscriptions, runId, () => ({
      listeners: new Set<Listener>(),
    }));
    listeners.add(listener);
    if (this.#earlyEnds.has(runId)) listener(this.#earlyEnds.get(runId));
    if (this.#stop === undefined) {
      this.#stop = new AbortController();
      // The stream ends with an error when it is stopped.
      this.#follow(name, this.#stop.signal).catch(() => undefined);
    }
    return () => {
      listeners.delete(listener);
      if (listeners.size === 0) this.#subscriptions.delete(runId);
      // A subscriber that continues to wait subscribes again within this turn.
      if (this.#subscriptions.size === 0) setImmediate(() => this.#closeIfUnused());
    };
  }

  #closeIfUnused(): void {
    if (this.#subscriptions.size > 0) return;
    this.#stop?.abort();
    this.#stop = undefined;
    this.#openedAt = Infinity;
    this.#earlyEnds.clear();
  }

  async #follow(name: string | undefined, signal: AbortSignal): Promise<void> {
    const query = name === undefined ? '' : `?valuesOf=${encodeURIComponent(name)}`;
    const events = this.#client.subscribe(`/api/v1/events${query}`, {
      signal,
      // The subscribers also poll, and those requests report any lasting problem.
      patience: { ms: Infinity, alsoRetries: () => true },
      onConnection: (isOpen) => {
        if (!signal.aborted) this.#connectionChanged(isOpen);
      },
    });
    for await (const { data } of events) this.#receive(JSON.parse(data) as RunEventJson);
  }

  #connectionChanged(isOpen: boolean): void {
    this.#openedAt = isOpen ? performance.now() : Infinity;
    if (!isOpen) return;
    for (const { listeners } of this.#subscriptions.values())
      for (const listener of listeners) listener(undefined);
  }

  #receive({ type, runId, runName, module, phase, values }: RunEventJson): void {
    const subscription = this.#subscriptions.get(runId);
    if (subscription !== undefined && type === 'module' && module === runName)
      subscription.values = values;
    if (type !== 'run' || !hasEnded(phase)) return;
    if (subscription !== undefined) {
      for (const listener of subscription.listeners)
        listener({ phase, values: subscription.values });
      return;
    }
    this.#earlyEnds.set(runId, { phase });
    if (this.#earlyEnds.size > EARLY_ENDS_MAX)
      this.#earlyEnds.delete(this.#earlyEnds.keys().next().value!);
  }
}
