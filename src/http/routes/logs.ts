/** Routes for the log of a module or of a whole run, as plain text or as server-sent events. */
import { Readable } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { isSkeinError } from '../../errors.ts';
import type { LogEvent, LogOptions, LogPosition } from '../../runtime/api.ts';
import { isRunFinal } from '../../core/cell/state/state.ts';
import { abortOf } from '../server/abort-signal.ts';
import { addEventStream, type EventStream } from '../streams/event-stream.ts';
import { outlineOf } from './log-outline.ts';
import { findInLog } from './log-search.ts';
import { LineStamper } from '../streams/line-stamper.ts';
import { presentLogEvent, withTimeText } from '../streams/log-event-json.ts';
import { prefixedLines, prefixOf, runLog, type RunLogEvent } from '../streams/run-log.ts';
import {
  logHitsQuerySchema,
  logOutlineQuerySchema,
  logPositionSchema,
  logQuerySchema,
  runLogQuerySchema,
} from '../server/schemas.ts';
import { logHitsSchema, logOutlineSchema } from '../views/events.ts';
import { presentSummary } from '../views/runs.ts';
import { operation } from '../server/operation.ts';

/**
 * If a log becomes unavailable during a text response, a final line gives the reason. The
 * connection is aborted after this delay, so that the line can be sent first.
 */
const REASON_FLUSH_MS = 100;

export const logOperations = [
  operation('GET /api/v1/runs/{run}/modules/{module}/log', {
    summary: "Get a module's log",
    role: 'viewer',
    description:
      'Returns the output of all retained executions. Services have their own logs, which a text response names in the header `Skein-Services`. With `Accept: text/event-stream` it sends events: `execution` (starts the output of one execution), `output` (`text`, or `base64` if it is not UTF-8, from byte `offset` to `next`), `lost` (the rest is unavailable; `why` is `node` if the node was lost, `dropped` if the execution was stopped or requeued, `silent` if the node does not respond), `idle` (all output so far was sent) and `final` (with the `phase` of the module). An event ID is a log position, so any node can resume from it. Fails with 404 `BLOB_NOT_FOUND` if only offline nodes have the log; a text response that has already begun ends with the reason and is aborted.',
    query: logQuerySchema,
    headers: { 'Last-Event-ID': logPositionSchema },
    answer: 'bytes',
    handle: async (
      { api, streams },
      { params: { run, module }, query, headers, request, reply },
    ) => {
      const { attempt, follow = 'false' } = query;
      const seen = positionOf(headers['Last-Event-ID']);
      const after = seen ?? positionOf(query.after);
      const before = positionOf(query.before);
      // Ignore the `tail` parameter when a client reconnects, because the client has already
      // received those lines.
      const tail = seen === undefined ? query.tail : undefined;
      const log = api.log(run, module, {
        ...detailsOf(query),
        follow: follow === 'true',
        signal: abortOf(reply),
        ...(attempt === undefined ? {} : { attempt }),
        ...(query.service === undefined ? {} : { service: query.service }),
        ...(after === undefined ? {} : { after }),
        ...(before === undefined ? {} : { before }),
        ...(tail === undefined ? {} : { tail }),
      });
      return wantsEvents(request)
        ? stream(reply, streams, await begun(logStreamEvents(log)))
        : sendText(reply, bytesOf(log, reply));
    },
  }),
  operation('GET /api/v1/runs/{run}/modules/{module}/log/hits', {
    summary: "Search a module's log",
    role: 'viewer',
    query: logHitsQuerySchema,
    answer: logHitsSchema,
    handle: async ({ api }, { params: { run, module }, query, reply }) => {
      const { text, attempt, before, service } = query;
      const position = positionOf(before);
      const { count, lines, places } = await findInLog(
        api.log(run, module, {
          signal: abortOf(reply),
          ...(attempt === undefined ? {} : { attempt }),
          ...(service === undefined ? {} : { service }),
          ...(position === undefined ? {} : { before: position }),
        }),
        text,
      );
      return { count, lines, places: places.map(({ fence, offset }) => `${fence}.${offset}`) };
    },
  }),
  operation('GET /api/v1/runs/{run}/modules/{module}/log/outline', {
    summary: "List the executions and steps in a module's log",
    role: 'viewer',
    description:
      'Returns the events of the log without its output. Reading stops after 1 MiB of output without a step.',
    query: logOutlineQuerySchema,
    answer: logOutlineSchema,
    handle: async ({ api }, { params: { run, module }, query, reply }) => {
      const after = positionOf(query.after);
      const { events, next } = await outlineOf(
        api.log(run, module, { steps: true, signal: abortOf(reply), ...(after && { after }) }),
        after !== undefined,
      );
      return {
        events: events.map(presentLogEvent),
        next: next === undefined ? '' : `${next.fence}.${next.offset}`,
      };
    },
  }),
  operation('GET /api/v1/runs/{run}/log', {
    summary: 'Get the logs of all modules of a run',
    role: 'viewer',
    description:
      'Each line is prefixed with the name of its module, and a line of a service also with `[NAME]`. With `Accept: text/event-stream` it sends the events of the module logs, each with `module`, and ends with `final`, or with `problem` (`code`, `detail`) if a log is unavailable. These events have no ID, so a client that reconnects starts over.',
    query: runLogQuerySchema,
    answer: 'bytes',
    handle: async ({ api, streams }, { params: { run }, query, request, reply }) => {
      const { follow, tail } = query;
      const { runId, phase } = await api.summary(run);
      const log = runLog(api, runId, {
        withServices: !wantsEvents(request),
        ...detailsOf(query),
        follow: follow === 'true',
        signal: abortOf(reply),
        ...(tail === undefined ? {} : { tail }),
      });
      if (!wantsEvents(request)) return sendText(reply, prefixedLines(stampedRun(log)));
      const events = withProblem(
        (async function* (): AsyncGenerator<ServerSentEvent, void, void> {
          for await (const { module, event } of log)
            yield { name: event.type, data: { module, ...presentLogEvent(event) } };
          yield { name: 'final', data: presentSummary(await api.summary(runId)) };
        })(),
      );
      // A queued run may have no event for hours, and clients give up without heartbeats.
      const mayWait = follow === 'true' && !isRunFinal(phase);
      return stream(reply, streams, mayWait ? events : await begun(events));
    },
  }),
];

function detailsOf({
  timestamps,
  steps,
  wholeTail,
}: {
  readonly [name in 'timestamps' | 'steps' | 'wholeTail']?: string | undefined;
}): Pick<LogOptions, 'timestamps' | 'steps' | 'wholeTail'> {
  return {
    ...(timestamps === 'true' && { timestamps: true }),
    ...(steps === 'true' && { steps: true }),
    ...(wholeTail === 'true' && { wholeTail: true }),
  };
}

function wantsEvents({ headers }: FastifyRequest): boolean {
  return headers.accept?.includes('text/event-stream') === true;
}

/** Parses an event ID of the form `fence.offset`. */
function positionOf(id = '0'): LogPosition | undefined {
  // Clients that have not seen any event send `0`.
  if (id === '0') return undefined;
  const [fence = '', offset = ''] = id.split('.');
  return { fence: Number(fence), offset: Number(offset) };
}

async function* bytesOf(
  log: AsyncIterable<LogEvent>,
  reply: FastifyReply,
): AsyncGenerator<Uint8Array, void, void> {
  const stamper = new LineStamper();
  for await (const event of log) {
    if (event.type === 'execution' && event.services !== undefined && !reply.raw.headersSent)
      void reply.header('skein-services', event.services.join(', '));
    const shown = stamped(event, stamper);
    if (shown.type === 'output') yield shown.bytes;
  }
}

async function* stampedRun(
  log: AsyncIterable<RunLogEvent>,
): AsyncGenerator<RunLogEvent, void, void> {
  const stampers = new Map<string, LineStamper>();
  for await (const { event, ...source } of log) {
    const key = prefixOf(source);
    const stamper = stampers.get(key) ?? new LineStamper();
    if (event.type === 'end') stampers.delete(key);
    else stampers.set(key, stamper);
    yield { ...source, event: stamped(event, stamper) };
  }
}

/** Writes the times of an `output` event into its lines. */
function stamped(event: LogEvent, stamper: LineStamper): LogEvent {
  if (event.type === 'execution') stamper.reset();
  if (event.type !== 'output' || event.times === undefined) return event;
  const { bytes, offset, times } = event;
  return { ...event, bytes: stamper.stamp(bytes, { offset, times: times.map(withTimeText) }) };
}

/** A server-sent event. */
interface ServerSentEvent {
  readonly name: string;
  readonly data: unknown;
  readonly id?: string | undefined;
}

/**
 * Converts log events to server-sent events. The event that announces a finished execution is held
 * back until the following event has been read. If the log is unavailable, the request then fails
 * with a proper error instead of a truncated stream.
 */
async function* logStreamEvents(
  log: AsyncIterable<LogEvent>,
): AsyncGenerator<ServerSentEvent, void, void> {
  const held: ServerSentEvent[] = [];
  for await (const event of log) {
    held.push({
      name: event.type === 'end' ? 'final' : event.type,
      data: presentLogEvent(event),
      id: idAfter(event),
    });
    if (event.type !== 'execution' || event.running) yield* held.splice(0);
  }
  yield* held;
}

/**
 * Ends the stream with a `problem` event if a log is unavailable. The log stream of a whole run
 * cannot be resumed, so the client has no other way to learn the reason.
 */
async function* withProblem(
  told: AsyncIterable<ServerSentEvent>,
): AsyncGenerator<ServerSentEvent, void, void> {
  try {
    yield* told;
  } catch (error) {
    if (!isSkeinError(error, 'BLOB_NOT_FOUND')) throw error;
    yield { name: 'problem', data: { code: error.code, detail: error.message } };
  }
}

/**
 * If a log becomes unavailable, appends the reason as a final line of text. The HTTP status cannot
 * report it, because the headers have already been sent.
 */
async function* withReason(
  parts: AsyncIterable<Uint8Array | string>,
): AsyncGenerator<Uint8Array | string, void, void> {
  try {
    yield* parts;
  } catch (error) {
    if (isSkeinError(error, 'BLOB_NOT_FOUND')) {
      yield `\n--- the rest of the log is unavailable: ${error.message}\n`;
      await pause(REASON_FLUSH_MS);
    }
    throw error;
  }
}

/**
 * Reads the first item before the HTTP response starts. An early error, such as an unknown run,
 * then produces a normal error response instead of a broken stream.
 */
async function begun<T>(items: AsyncGenerator<T, void, void>): Promise<Begun<T>> {
  let first: IteratorResult<T, void> | undefined = await items.next();
  const begunItems: Begun<T> = {
    next: () => {
      const next = first === undefined ? items.next() : Promise.resolve(first);
      first = undefined;
      return next;
    },
    return: () => items.return(),
    [Symbol.asyncIterator]: () => begunItems,
  };
  return begunItems;
}

interface Begun<T> extends AsyncIterableIterator<T, void, void> {
  return(): Promise<IteratorResult<T, void>>;
}

async function sendText(
  reply: FastifyReply,
  parts: AsyncGenerator<Uint8Array | string, void, void>,
): Promise<FastifyReply> {
  const text = Readable.from(withReason(await begun(parts)), { objectMode: false });
  return reply.type('text/plain; charset=utf-8').header('cache-control', 'no-store').send(text);
}

/** Streams events with backpressure, so that a slow client uses no extra memory. */
function stream(
  reply: FastifyReply,
  streams: Set<EventStream>,
  rest: Begun<ServerSentEvent>,
): void {
  let events: EventStream;
  try {
    events = addEventStream(streams, reply, () => void rest.return());
  } catch (error) {
    void rest.return();
    throw error;
  }
  void (async () => {
    for await (const { name, data, id } of rest) {
      events.send(name, data, id);
      await events.drained();
    }
    // The stream also ends normally on an error. The client then resumes, and that request reports
    // the error.
  })().then(
    () => events.end(),
    () => events.end(),
  );
}

function idAfter(event: LogEvent): string | undefined {
  switch (event.type) {
    case 'execution':
      return `${event.fence}.${event.from ?? 0}`;
    case 'output':
      return `${event.fence}.${event.next}`;
    case 'lost':
      return `${event.fence + 1}.0`;
    default:
      return undefined;
  }
}
