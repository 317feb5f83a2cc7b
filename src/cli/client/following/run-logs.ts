/** Streams the output of several modules of a run concurrently, for `skein logs` and `--logs`. */
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { shellQuote } from '../../../core/text/shell-quote.ts';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import type { LogEventJson, RunEventJson } from '../../../http/views/events.ts';
import type { ModuleJson, RunJson } from '../../../http/views/runs.ts';
import type { Client } from '../../../client/client.ts';
import { isNotUnderstood } from '../../../client/old-node.ts';
import { presentLogEvent } from '../../../http/streams/log-event-json.ts';
import {
  inStartOrder,
  listedLog,
  logsInTurn,
  type ListedLog,
  type LogItem,
} from '../../../http/streams/logs-in-turn.ts';
import { oneLine, titleOf } from '../../output/format.ts';
import { line, type CliIo } from '../../io.ts';
import { LOG_STREAMS_MAX } from '../../limits.ts';
import { logColours, LogLines, type LogLinesInit } from '../../output/log-lines.ts';
import { printData } from '../../output/output.ts';

/** Prints one log event of a module, or of one of its services. */
export type Print = (module: string, event: LogEventJson, service?: string) => void;

type LogEnd = Extract<LogEventJson, { type: 'end' }>;

export interface LogReading {
  /** Whether to keep streaming until the module has finished. */
  readonly follow: boolean;
  /** Limits the output to this attempt. */
  readonly attempt?: number | undefined;
  /** Requests only this many of the last lines. A node of the previous release sends all. */
  readonly tail?: number | undefined;
  /** Whether to request the time of each line. */
  readonly timestamps?: boolean | undefined;
  /** Whether to request step boundaries. */
  readonly steps?: boolean | undefined;
  /** Reads the log of this service instead of the module's. */
  readonly service?: string | undefined;
  /** Whether to print the output of a module's services along with its own. */
  readonly withServices?: boolean;
  /** Called for each service whose output is not printed with its module's. */
  readonly onOmittedService?: (module: string, service: string) => void;
  readonly signal: AbortSignal;
}

/** Reads the log streams of the modules of one run. */
export class LogReader {
  readonly #client: Client;
  readonly #path: string;
  readonly #query: string;
  readonly #reading: LogReading;
  /** The query parameters for the last lines; '' once a node has refused them. */
  #tailQuery: string;
  /** The number of open streams of services that accompany a module's. */
  #serviceStreams = 0;

  constructor(client: Client, runId: string, reading: LogReading) {
    const { follow, attempt, tail, timestamps = false, steps = false } = reading;
    const details = `${timestamps ? '&timestamps=true' : ''}${steps ? '&steps=true' : ''}`;
    this.#client = client;
    this.#path = `/api/v1/runs/${encodeURIComponent(runId)}`;
    this.#query = `?follow=${follow}${attempt === undefined ? '' : `&attempt=${attempt}`}${details}`;
    this.#tailQuery = tail === undefined ? '' : `&tail=${tail}&wholeTail=true`;
    this.#reading = reading;
  }

  /** Yields the logs of these modules, one after another. */
  async *inTurn(logs: readonly ListedLog[]): AsyncGenerator<LogItem<LogEventJson>, void, void> {
    const { service: only, withServices = false, signal } = this.#reading;
    // The view has no logs of services.
    const wanted = only === undefined ? logs : logs.map((log) => ({ ...log, short: undefined }));
    const items = logsInTurn(wanted, {
      ...this.#reading,
      withServices: withServices && only === undefined,
      open: ({ module, service }) =>
        service === undefined ? this.#events(module, only) : this.#serviceEvents(module, service),
      present: presentLogEvent,
    });
    for await (const item of items) {
      if (signal.aborted) return;
      yield item;
      if ('event' in item) this.#noteOmitted(item.module, item.event);
    }
  }

  /**
   * Prints a module's log, and those of its services as their output arrives.
   * @returns The `end` event, which has the module's phase, or undefined if reading was aborted.
   */
  async read(module: string, print: Print): Promise<LogEnd | undefined> {
    const { service: only, withServices = false } = this.#reading;
    const services = new Map<string, Promise<void> | undefined>();
    let end: LogEnd | undefined;
    for await (const event of this.#events(module, only)) {
      print(module, event);
      if (event.type === 'end') end = event;
      this.#noteOmitted(module, event);
      for (const service of withServices && only === undefined ? servicesIn(event) : []) {
        if (services.has(service)) continue;
        const isFull = this.#serviceStreams >= LOG_STREAMS_MAX;
        const reading = isFull ? undefined : this.#readService(module, print, service);
        // The error is thrown below, after the module's own log.
        reading?.catch(() => undefined);
        services.set(service, reading);
      }
    }
    for (const [service, reading] of services)
      await (reading ?? this.#readService(module, print, service));
    return end;
  }

  #noteOmitted(module: string, event: LogEventJson): void {
    const { service: only, withServices, onOmittedService } = this.#reading;
    if (withServices === true || only !== undefined) return;
    for (const service of servicesIn(event)) onOmittedService?.(module, service);
  }

  async #readService(module: string, print: Print, service: string): Promise<void> {
    this.#serviceStreams++;
    try {
      for await (const event of this.#serviceEvents(module, service)) print(module, event, service);
    } finally {
      this.#serviceStreams--;
    }
  }

  /** Yields a service's output without the notes about attempts, which the module's log has. */
  async *#serviceEvents(module: string, service: string): AsyncGenerator<LogEventJson, void, void> {
    for await (const event of this.#events(module, service))
      // `idle` releases the lines that `--tail` holds back.
      if (['output', 'idle', 'end'].includes(event.type)) yield event;
  }

  async *#events(module: string, service?: string): AsyncGenerator<LogEventJson, void, void> {
    const ofService = service === undefined ? '' : `&service=${encodeURIComponent(service)}`;
    const path = `${this.#path}/modules/${encodeURIComponent(module)}/log${this.#query}${ofService}`;
    const announced = new Set<number>();
    for await (const { data } of this.#stream(path)) {
      const event = JSON.parse(data) as LogEventJson;
      if (event.type === 'execution') {
        // A stream that resumes before an execution's first output announces it again.
        if (announced.has(event.fence)) continue;
        announced.add(event.fence);
      }
      yield event;
    }
  }

  /** A node of the previous release would cut a long tail short, so it is asked for the whole log. */
  async *#stream(path: string): ReturnType<Client['events']> {
    const { signal } = this.#reading;
    const tailQuery = this.#tailQuery;
    let position = '0';
    try {
      for await (const event of this.#client.events(path + tailQuery, 0, signal)) {
        position = event.id || position;
        yield event;
      }
    } catch (error) {
      if (tailQuery === '' || !isNotUnderstood(error)) throw error;
      this.#tailQuery = '';
      // The stream may have failed over to such a node after it had begun.
      yield* this.#client.events(position === '0' ? path : `${path}&after=${position}`, 0, signal);
    }
  }
}

function servicesIn(event: LogEventJson): readonly string[] {
  return event.type === 'execution' ? (event.services ?? []) : [];
}

/** Returns a function that says on stderr where a service's output is, once for each name. */
export function serviceNotes(
  io: CliIo,
  { shortId }: RunJson,
): (module: string, service: string) => void {
  const noted = new Set<string>();
  return (module, service) => {
    if (noted.has(service)) return;
    noted.add(service);
    const command = `skein logs ${shortId} ${shellQuote(module)} --service ${service}`;
    line(io.stderr, oneLine(`--- service ${service} has its own log: ${command}`));
  };
}

/** Returns a printer that writes each log event as a JSON line, with the module name added. */
export function jsonLines(io: CliIo): Print {
  return (module, event) => printData(io, 'jsonl', { module, ...event });
}

/**
 * Looks up the display names of modules, including `foreach` items that appear while the run is in
 * progress.
 */
interface Titles {
  titleOf(module: string): string;
}

/**
 * Returns a printer that prefixes each line with its module's name. Colours are assigned in
 * pipeline order.
 * @param tail The number of lines to show of the output that already exists.
 */
export function namedLines(
  io: CliIo,
  view: RunJson,
  {
    tail,
    timestamps,
    titles,
  }: Partial<Pick<LogLinesInit, 'tail' | 'timestamps'>> & { readonly titles?: Titles } = {},
): Print {
  const known = new Map(view.moduleList.map((module) => [module.name, titleOf(module)]));
  // `Math.max(...lengths)` would fail, because a run can have more modules than a call can have
  // arguments.
  const width = [...known.values()].reduce((most, { length }) => Math.max(most, length), 0);
  const positions = new Map(view.moduleList.map(({ name }, position) => [name, position]));
  const all = new Map<string, LogLines>();
  return (name, event, service) => {
    const key = service === undefined ? name : `${name}\0${service}`;
    const lines = getOrCreate(
      all,
      key,
      () =>
        new LogLines({
          io,
          name: titles?.titleOf(name) ?? known.get(name) ?? name,
          service,
          width,
          colour: logColours[(positions.get(name) ?? 0) % logColours.length]!,
          tail,
          timestamps,
        }),
    );
    lines.take(event);
    if (event.type === 'end') all.delete(key);
  };
}

/** Returns the modules that have a log, ordered by start time. */
export function logsOf({ moduleList }: RunJson): ListedLog[] {
  return inStartOrder(moduleList.flatMap((module) => listedLog(module) ?? []));
}

/** Returns the error with the module's name added to its message. */
export function withModuleName(module: string, error: unknown): unknown {
  return isSkeinError(error)
    ? new SkeinError(error.code, `the log of ${module}: ${error.message}`, error.data, {
        cause: error,
      })
    : error;
}

/**
 * After this many modules in a row have succeeded without printing, the delay grows by this factor.
 * Following an empty log costs the nodes more than running a short module.
 */
const SILENT_STREAK_MIN = 3;
const SILENT_DELAY_FACTOR = 10;

/** Follows the logs of up to `LOG_STREAMS_MAX` modules concurrently, and queues the others. */
export class LogFollower {
  readonly #reader: LogReader;
  readonly #print: Print;
  readonly #known = new Set<string>();
  readonly #waiting: string[] = [];
  readonly #reading = new Set<Promise<unknown>>();
  readonly #delayMs: number;
  /** The timers of the running modules whose logs have not been requested yet. */
  readonly #delayed = new Map<string, NodeJS.Timeout>();
  #silentStreak = 0;
  #error: unknown;

  /**
   * @param delayMs How long a module runs before its log is followed. A module that ends sooner
   * needs no request, unless its log is long.
   */
  constructor(reader: LogReader, print: Print, delayMs = 0) {
    this.#reader = reader;
    this.#print = print;
    this.#delayMs = delayMs;
  }

  onModuleEvent(event: RunEventJson): void {
    const { module, phase, printed, attempt, items, result } = event;
    if (items !== null) return;
    if (printed) this.#silentStreak = 0;
    else if (phase === 'succeeded') this.#silentStreak++;
    if (this.#known.has(module)) return;
    const isRunning = phase === 'running' || phase === 'claimed';
    if (isRunning && this.#delayMs > 0) {
      const factor = this.#silentStreak >= SILENT_STREAK_MIN ? SILENT_DELAY_FACTOR : 1;
      const start = (): NodeJS.Timeout =>
        setTimeout(() => this.#add(module), factor * this.#delayMs).unref();
      return void getOrCreate(this.#delayed, module, start);
    }
    clearTimeout(this.#delayed.get(module));
    this.#delayed.delete(module);
    if (this.#delayMs > 0 && result?.log !== undefined) this.#printWhole(event, result.log);
    // A module that finished on its first attempt without printing anything has no log to request.
    else if (isRunning || printed || attempt > 1) this.#add(module);
  }

  #printWhole({ module, fence, attempt, phase }: RunEventJson, text: string): void {
    this.#known.add(module);
    if (text === '') return;
    const next = Buffer.byteLength(text);
    this.#print(module, { type: 'output', fence, attempt, offset: 0, next, text });
    this.#print(module, { type: 'end', phase: phase as ModuleJson['phase'], final: true });
  }

  /** Requests no more logs of running modules. */
  stop(): void {
    for (const timer of this.#delayed.values()) clearTimeout(timer);
    this.#delayed.clear();
  }

  #add(module: string): void {
    if (this.#known.has(module)) return;
    this.#known.add(module);
    this.#waiting.push(module);
    this.#fill();
  }

  /**
   * Call this when the run has finished. It also reads the logs of modules for which no event
   * arrived, and resolves once all logs have been read. If a read failed, it then rejects with the
   * first error.
   */
  async ended(final: RunJson | undefined): Promise<void> {
    this.stop();
    for (const { module } of final === undefined ? [] : logsOf(final)) this.#add(module);
    while (this.#reading.size > 0) await Promise.all(this.#reading);
    if (this.#error !== undefined) throw this.#error;
  }

  #fill(): void {
    while (this.#reading.size < LOG_STREAMS_MAX) {
      const module = this.#waiting.shift();
      if (module === undefined) return;
      const reading = this.#reader
        .read(module, this.#print)
        .catch((error: unknown) => {
          this.#error ??= withModuleName(module, error);
        })
        .finally(() => {
          this.#reading.delete(reading);
          this.#fill();
        });
      this.#reading.add(reading);
    }
  }
}
