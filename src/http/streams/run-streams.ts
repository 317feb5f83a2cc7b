/**
 * Streams run events over HTTP. Each event, and the final state of a run, is serialised once for
 * all clients. Clients are served with backpressure. A client that falls too far behind is
 * disconnected, and can resume from the ID of its last event.
 */
import type { FastifyReply } from 'fastify';
import { ENDS_FROM_HEADER } from '../../api/run-ends.ts';
import { isSkeinError } from '../../errors.ts';
import type { RuntimeNodeApi } from '../../runtime/node-api.ts';
import { isRunFinal } from '../../core/cell/state/state.ts';
import { addEventStream, type EventStream } from './event-stream.ts';
import { EventTexts, type Events, type EventText } from './event-texts.ts';
import { textWithExtras, type EventExtras } from './event-extras.ts';
import { eventsOfTriggers } from './scoped-events.ts';
import { runWithoutFiles } from '../auth/read-access.ts';
import { jsonChunks } from '../server/large-json.ts';
import { SSE_BUFFER_BYTES_MAX, SSE_TOTAL_BYTES_MAX } from '../limits.ts';
import { presentSummary, lazyRunJson } from '../views/runs.ts';
import type { StatusBroadcaster } from './cluster-status.ts';

/**
 * After this long without events, the stream checks whether the run has finished. A client that
 * reconnects after the run's last event would otherwise wait forever.
 */
const QUIET_MS = 5000;
/**
 * The serialised final state of a run is cached for this long, so that all clients following the
 * run can share it.
 */
const FINAL_KEPT_MS = 5000;

export class RunStreams {
  readonly #api: RuntimeNodeApi;
  readonly #streams: Set<EventStream>;
  readonly #texts = new EventTexts();
  readonly #finals = new Map<string, Promise<readonly Buffer[]>>();

  readonly #standing: StatusBroadcaster;

  /** @param streams All open event streams of this node. */
  constructor(api: RuntimeNodeApi, streams: Set<EventStream>, standing: StatusBroadcaster) {
    this.#api = api;
    this.#streams = streams;
    this.#standing = standing;
  }

  /**
   * Streams the events of one run and ends with a `final` event, or streams the events of all runs
   * indefinitely.
   * @param runId The run, or '' for all runs.
   * @param final How much of the run the `final` event contains.
   * @param scope See `NodeApi.follow`.
   * @throws SkeinError LIMIT_EXCEEDED
   */
  follow(
    reply: FastifyReply,
    runId: string,
    after: number | undefined,
    final: 'run' | 'summary' = 'run',
    extras: EventExtras = {},
    scope: 'all' | 'end' = 'all',
  ): void {
    const { stream, backlog } = this.#open(reply, () => unwatch());
    const unwatch = this.#api.follow(runId, after, (events) => backlog.add(events), scope);
    this.#begin(stream, backlog, unwatch, runId, final, extras);
  }

  /**
   * Streams the ends of all runs, with their values.
   * @param after If it is given, the request for a replay (`api/run-ends.ts`) is ignored.
   * @throws SkeinError LIMIT_EXCEEDED
   */
  followEnds(
    reply: FastifyReply,
    after: number | undefined,
    {
      from,
      awaited = 1,
    }: { readonly from: string | undefined; readonly awaited: number | undefined },
    extras: EventExtras,
  ): void {
    const start =
      after === undefined && from !== undefined ? this.#api.startBefore(from, awaited) : undefined;
    if (start !== undefined) reply.raw.setHeader(ENDS_FROM_HEADER, start.runId);
    this.follow(reply, '', start?.after ?? after, 'summary', { ...extras, runValues: true }, 'end');
  }

  /**
   * Streams the events of all runs, cluster events and status updates.
   * @throws SkeinError LIMIT_EXCEEDED
   */
  followAll(reply: FastifyReply, after: number | undefined, extras: EventExtras = {}): void {
    const { stream, backlog } = this.#open(reply, () => {
      unwatch();
      endStanding();
    });
    const endStanding = this.#standing.follow(stream, extras.triggers);
    const unwatch = this.#api.followAll(after, (events) => backlog.add(events));
    this.#begin(stream, backlog, unwatch, '', 'summary', extras);
  }

  #open(
    reply: FastifyReply,
    closed: () => void,
  ): { readonly stream: EventStream; readonly backlog: Backlog } {
    const backlog = new Backlog(this.#texts, () => stream.cut());
    const stream: EventStream = addEventStream(this.#streams, reply, () => {
      closed();
      backlog.end();
    });
    return { stream, backlog };
  }

  #begin(
    stream: EventStream,
    backlog: Backlog,
    unwatch: () => void,
    runId: string,
    final: 'run' | 'summary',
    extras: EventExtras,
  ): void {
    if (backlog.ended) unwatch();
    this.#tell(stream, backlog, runId, final, extras).then(
      () => stream.end(),
      () => stream.end(),
    );
  }

  async #tell(
    stream: EventStream,
    backlog: Backlog,
    runId: string,
    final: 'run' | 'summary',
    extras: EventExtras,
  ): Promise<void> {
    const select = extras.triggers && eventsOfTriggers(this.#api, extras.triggers);
    const hasExtras =
      extras.valuesOf !== undefined || extras.results === true || extras.runValues === true;
    while (!backlog.ended) {
      const next = await backlog.next();
      if (next !== undefined) {
        this.#texts.sent(next.text);
        const events = select === undefined ? next.events : await select(next.events);
        const isShared = !hasExtras && events.length === next.events.length;
        if (events.length > 0)
          await stream.sendText(
            isShared ? next.text.bytes : await textWithExtras(this.#api, events, extras),
          );
      }
      const mayBeOver = next === undefined || next.isEnd;
      if (runId === '' || !mayBeOver || !(await this.#isFinal(runId))) continue;
      if (final === 'summary') stream.send('final', presentSummary(await this.#api.summary(runId)));
      else if (extras.hidesFiles)
        await stream.sendPieces('final', await this.#finalText(runId, true));
      else await stream.sendPieces('final', await this.#final(runId));
      return;
    }
  }

  async #isFinal(runId: string): Promise<boolean> {
    try {
      // The leader may report that the run has finished before this node has applied that log
      // entry, so check the local state.
      const local = await this.#api.summary(runId);
      return isRunFinal(local.phase);
    } catch (error) {
      if (isSkeinError(error, 'RUN_NOT_FOUND')) throw error;
      return false;
    }
  }

  #final(runId: string): Promise<readonly Buffer[]> {
    let final = this.#finals.get(runId);
    if (final === undefined) {
      final = this.#finalText(runId);
      this.#finals.set(runId, final);
      const forget = (): void =>
        void setTimeout(() => this.#finals.delete(runId), FINAL_KEPT_MS).unref();
      final.then(forget, forget);
    }
    return final;
  }

  async #finalText(runId: string, hidesFiles = false): Promise<readonly Buffer[]> {
    const chunks: Buffer[] = [];
    // A stream cannot report an error, and its client would reconnect forever.
    await this.#api.withRun(runId, { partial: true }, async (view) => {
      const shown = hidesFiles ? runWithoutFiles(view) : view;
      for await (const chunk of jsonChunks(lazyRunJson(shown))) chunks.push(chunk);
    });
    return chunks;
  }
}

interface Waiting {
  readonly events: Events;
  readonly text: EventText;
  /** Whether the last event of the batch ends a run. */
  readonly isEnd: boolean;
}

/** The events that have not been sent to one client yet. */
class Backlog {
  readonly #texts: EventTexts;
  readonly #tooMuch: () => void;
  #waiting: Waiting[] = [];
  #bytes = 0;
  #caughtUp = false;
  #wake: () => void = () => undefined;
  ended = false;

  constructor(texts: EventTexts, tooMuch: () => void) {
    this.#texts = texts;
    this.#tooMuch = tooMuch;
  }

  add(events: Events): void {
    if (this.ended) return;
    if (events.length === 0) this.#caughtUp = true;
    else {
      const text = this.#texts.take(events);
      const last = events.at(-1)!;
      this.#waiting.push({ events, text, isEnd: last.type === 'run' && isRunFinal(last.phase) });
      this.#bytes += text.bytes.byteLength;
    }
    if (this.#bytes > SSE_BUFFER_BYTES_MAX || this.#texts.heldBytes > SSE_TOTAL_BYTES_MAX)
      this.#tooMuch();
    this.#wake();
  }

  /**
   * Returns the next batch, or undefined if the client has caught up or nothing arrived for
   * QUIET_MS.
   */
  async next(): Promise<Waiting | undefined> {
    if (this.#waiting.length === 0 && !this.#caughtUp && !this.ended)
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, QUIET_MS).unref();
        this.#wake = () => {
          clearTimeout(timer);
          resolve();
        };
      });
    const next = this.#waiting.shift();
    if (next === undefined) this.#caughtUp = false;
    else this.#bytes -= next.text.bytes.byteLength;
    return next;
  }

  end(): void {
    this.ended = true;
    for (const { text } of this.#waiting) this.#texts.sent(text);
    this.#waiting = [];
    this.#wake();
  }
}
