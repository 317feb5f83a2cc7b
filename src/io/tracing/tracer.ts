/**
 * Sends a trace for each finished run. It only reads the cell's state and has at most one request
 * in flight, so a slow collector cannot delay runs. This file is loaded only if tracing is on.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { CellState } from '../../core/cell/state/state.ts';
import { backoffMs } from '../../core/lib/backoff.ts';
import type { Observer } from '../../ports/observer.ts';
import { TraceBacklog, type Role } from './backlog.ts';
import { Collector, type SendFailure } from './collector.ts';
import {
  TRACE_BATCH_SPANS_MAX,
  TRACE_FLUSH_MS,
  TRACE_POLL_MS,
  TRACE_RETRY_MS_MAX,
} from './limits.ts';
import type { TraceSettings } from './settings.ts';
import { spansOf, type NodeNames, type Span } from './spans.ts';

/** The parts of the runtime that the tracer reads. */
interface TracedNode {
  readonly replica: { readonly state: CellState } | undefined;
  readonly host: { readonly leader: unknown };
  readonly hasQuorum: boolean;
}

export class Tracer {
  readonly #node: TracedNode;
  readonly #observer: Observer;
  readonly #collector: Collector;
  readonly #origin: string;
  readonly #backlog: TraceBacklog;
  readonly #ratio: number;
  #nodeNames: NodeNames = new Map();
  /** The remaining spans of the run that is being sent. */
  #spans: Iterator<Span, void> | undefined;
  /** The spans of the current request. They are kept until the collector accepts or refuses them. */
  #batch: Span[] = [];
  #sending: Promise<void> | undefined;
  #failures = 0;
  #retryAt = 0;
  #droppedRuns = 0;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;

  constructor(settings: TraceSettings, node: TracedNode, observer: Observer) {
    this.#node = node;
    this.#ratio = settings.ratio;
    this.#backlog = new TraceBacklog(Date.now(), settings.ratio);
    this.#observer = observer;
    this.#collector = new Collector(settings);
    this.#origin = new URL(settings.url).origin;
  }

  start(): void {
    this.#timer = setInterval(() => this.#poll(), TRACE_POLL_MS).unref();
    this.#observer.notify({
      level: 'info',
      event: 'traces-on',
      message: `traces are sent to ${this.#origin}${this.#ratio < 1 ? `, with a sampling ratio of ${this.#ratio}` : ''}`,
    });
  }

  /** Sends what is left, for at most TRACE_FLUSH_MS. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    this.#poll();
    await Promise.race([this.#sending, pause(TRACE_FLUSH_MS, undefined, { ref: false })]);
    this.#isStopped = true;
    void this.#collector.close();
  }

  /** Notices finished runs, and starts sending unless the collector has just failed. */
  #poll(): void {
    const { replica, host, hasQuorum } = this.#node;
    const now = performance.now();
    if (replica !== undefined) {
      const role: Role =
        host.leader !== undefined ? 'leader' : hasQuorum ? 'follower' : 'leaderless';
      this.#nodeNames = replica.state.nodeNames;
      this.#countDropped(this.#backlog.observe(replica.state, role, now));
    }
    if (now >= this.#retryAt)
      this.#sending ??= this.#sendAll().finally(() => (this.#sending = undefined));
  }

  async #sendAll(): Promise<void> {
    while (!this.#isStopped && this.#fillBatch()) {
      const failure = await this.#collector.send(this.#batch);
      if (failure === undefined || failure.isFinal) this.#batch = [];
      if (failure !== undefined) return this.#onFailure(failure);
      this.#onSuccess();
    }
  }

  /** Returns whether there is anything to send. */
  #fillBatch(): boolean {
    while (this.#batch.length < TRACE_BATCH_SPANS_MAX) {
      const next = this.#spans?.next();
      if (next?.done === false) {
        this.#batch.push(next.value);
        continue;
      }
      const run = this.#backlog.take();
      if (run === undefined) break;
      this.#spans = spansOf(run, this.#nodeNames);
    }
    return this.#batch.length > 0;
  }

  #onFailure({ reason, isFinal }: SendFailure): void {
    this.#failures++;
    this.#retryAt =
      performance.now() + backoffMs(TRACE_POLL_MS, TRACE_RETRY_MS_MAX, this.#failures);
    if (this.#failures > 1) return;
    this.#observer.notify({
      level: 'warn',
      event: 'traces-failing',
      message: isFinal
        ? `the collector at ${this.#origin} refuses traces (${reason}), so they are lost; check OTEL_EXPORTER_OTLP_ENDPOINT and OTEL_EXPORTER_OTLP_HEADERS`
        : `cannot send traces to ${this.#origin} (${reason}); retrying in the background`,
    });
  }

  #onSuccess(): void {
    if (this.#failures > 0)
      this.#observer.notify({
        level: 'info',
        event: 'traces-resumed',
        message: `the collector at ${this.#origin} accepts traces again`,
        data: { droppedRuns: this.#droppedRuns },
      });
    this.#failures = 0;
    this.#droppedRuns = 0;
  }

  #countDropped(runs: number): void {
    if (runs > 0 && this.#droppedRuns === 0)
      this.#observer.notify({
        level: 'warn',
        event: 'traces-dropped',
        message: `too many traces are waiting for ${this.#origin}, so the oldest are dropped`,
      });
    this.#droppedRuns += runs;
  }
}
