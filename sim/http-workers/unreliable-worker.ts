/**
 * A simulated HTTP worker on a bad connection. It closes polls, loses replies, repeats requests,
 * forgets claims, and goes silent only to return with late results.
 */
import type { SkeinError } from '../../src/errors.ts';
import type { Claim, Done } from '../../src/features/http-workers/runtime/api.ts';
import type { SentResult } from '../checkers/scheduling/http-workers.ts';
import type { Cluster } from '../cluster.ts';
import type { Prng } from '../kernel/prng.ts';
import type { SimNode } from '../sim-node.ts';
import { behaviourOf, behaviourText } from '../workload/behaviour.ts';
import type { WorkerClient } from './client.ts';

const POLL_WAITS_MS = [0, 2000, 2000, 8000];
/** The worker tries another node if a reply is this late. */
const REPLY_MS = 1500;
const RETRY_MS = 300;
const PROGRESS_EVERY_MS = 1000;
/** A result is given up after this many requests without a final reply. */
const SENDS_MAX = 40;
/** Probability that a request goes to another node although the last one answered. */
const SWITCH_RATE = 0.3;

export class UnreliableWorker {
  readonly client: WorkerClient;
  /** Probability of each mishap at each opportunity. */
  mishapRate: number;
  readonly #cluster: Cluster;
  readonly #random: Prng;
  readonly #started = new Set<string>();
  #node: SimNode;
  #silentUntil = 0;
  #keys = 0;

  constructor(cluster: Cluster, client: WorkerClient, random: Prng, mishapRate: number) {
    this.#cluster = cluster;
    this.client = client;
    this.#random = random;
    this.mishapRate = mishapRate;
    this.#node = random.pick(cluster.nodes);
  }

  /** Starts one more polling loop than the worker has slots, so that the cluster must count. */
  start(): void {
    this.#register(() => {
      for (let loops = (this.client.registration.slots ?? 1) + 1; loops > 0; loops--) this.#poll();
    });
  }

  #register(next: () => void): void {
    this.#request(
      (node, done) => this.client.register(node, done),
      (value) => (value === undefined ? this.#after(RETRY_MS, () => this.#register(next)) : next()),
    );
  }

  /** Polls with the same key until there is a reply, because an earlier poll may have a claim. */
  #poll(key = `poll-${++this.#keys}`): void {
    const waitMs = this.#random.pick(POLL_WAITS_MS);
    const closesEarly = this.#mishap();
    let close = (): void => undefined;
    if (this.#mishap())
      this.client.poll(this.#random.pick(this.#cluster.nodes), { key, waitMs }, (_error, claim) => {
        if (claim != null) this.#after(0, () => this.#work(claim, () => undefined));
      });
    this.#request<Claim | null>(
      (node, done) => {
        const poll = this.client.poll(node, { key, waitMs }, done);
        close = () => poll.abandon();
      },
      (claim, error) => {
        if (error?.code === 'WORKER_NOT_FOUND') return this.#register(() => this.#poll(key));
        // The node does not always notice that a reply was lost.
        if (claim === undefined && error === undefined && this.#random.chance(0.5)) close();
        if (claim === undefined) return this.#after(RETRY_MS, () => this.#poll(key));
        if (claim === null) return this.#after(waitMs === 0 ? RETRY_MS : 0, () => this.#poll());
        this.#work(claim, () => this.#poll());
      },
      closesEarly ? this.#random.scale(0.1, 1000) : waitMs + REPLY_MS,
    );
  }

  #work(claim: Claim, next: () => void): void {
    if (this.#started.has(claim.id)) return this.#after(RETRY_MS, next);
    this.#started.add(claim.id);
    if (this.#mishap(0.2)) return next();
    if (this.#mishap(0.5)) this.#fallSilent(claim.silenceMs * this.#random.between(0.5, 2));
    const { spec, attempt } = claim.execution;
    const { kind, durationMs } = behaviourOf(behaviourText(spec));
    const ok = kind === 'ok' || kind === 'late' || (kind === 'flaky' && attempt > 1);
    let isOver = false;
    const end = (reports: boolean): void => {
      if (isOver) return;
      isOver = true;
      if (reports) this.#send(this.client.finish(claim, ok), SENDS_MAX, next);
      else next();
    };
    const reportProgress = (): void => {
      if (isOver) return;
      this.#request(
        (node, done) => this.client.progress(node, claim, done),
        (reply?: { readonly cancelled: boolean }) => {
          if (reply?.cancelled === true && kind !== 'late') end(this.#random.chance(0.5));
        },
      );
      this.#after(PROGRESS_EVERY_MS, reportProgress);
    };
    this.#after(PROGRESS_EVERY_MS, reportProgress);
    if (kind !== 'hang') this.#after(durationMs, () => end(true));
  }

  #send(result: SentResult, sendsLeft: number, next: () => void): void {
    if (this.#mishap())
      this.#after(this.#random.scale(0.1, 5000), () =>
        this.client.send(this.#random.pick(this.#cluster.nodes), result, () => undefined),
      );
    this.#request(
      (node, done) => this.client.send(node, result, done),
      (reply, error) => {
        const isFinal = reply !== undefined || /^(?:CLAIM|RUN|MODULE)_/.test(error?.code ?? '');
        if (isFinal || sendsLeft === 1) next();
        else this.#after(RETRY_MS, () => this.#send(result, sendsLeft - 1, next));
      },
    );
  }

  #fallSilent(ms: number): void {
    this.#cluster.line(this.client.id, `goes silent for ${Math.round(ms)} ms`);
    this.#silentUntil = this.#cluster.kernel.now + ms;
    this.#after(0, () => this.client.heartbeat(this.#node, () => undefined));
  }

  /** Sends a request. `then` is called once, and without arguments if the reply is lost or late. */
  #request<T>(
    send: (node: SimNode, done: Done<T>) => void,
    then: (value?: T, error?: SkeinError) => void,
    timeoutMs = REPLY_MS,
  ): void {
    const { nodes, kernel } = this.#cluster;
    if (this.mishapRate > 0 && this.#random.chance(SWITCH_RATE))
      this.#node = this.#random.pick(nodes);
    const node = this.#node;
    let isOver = false;
    const end = (value?: T, error?: SkeinError): void => {
      if (isOver) return;
      isOver = true;
      if (value === undefined && this.#node === node) this.#node = this.#random.pick(nodes);
      this.#after(0, () => then(value, error));
    };
    kernel.after(node.state === 'down' ? 0 : timeoutMs, undefined, () => end());
    send(node, (error, value) => (this.#mishap() ? end() : end(value, error)));
  }

  #mishap(share = 1): boolean {
    return this.mishapRate > 0 && this.#random.chance(this.mishapRate * share);
  }

  /** Runs `action` after a delay, and not before the worker's silence ends. */
  #after(delayMs: number, action: () => void): void {
    const { kernel } = this.#cluster;
    kernel.after(delayMs, undefined, () => {
      if (kernel.now < this.#silentUntil) this.#after(this.#silentUntil - kernel.now + 1, action);
      else action();
    });
  }
}
