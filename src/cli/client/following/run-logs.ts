/** Streams the output of several modules of a run concurrently, for `skein logs` and `--logs`. */
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { shellQuote } from '../../../core/text/shell-quote.ts';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import type { LogEventJson, RunEventJson } from '../../../http/views/events.ts';
import type { ModuleJson, RunJson } from '../../../http/views/runs.ts';
import type { Client } from '../../../client/client.ts';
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
  readonly #signal: AbortSignal;
  readonly #service: string | undefined;
  readonly #withServices: boolean;
  readonly #onOmittedService: LogReading['onOmittedService'];
  /** The number of open streams of services that accompany a module's. */
  #serviceStreams = 0;

  constructor(client: Client, runId: string, reading: LogReading) {
    const { follow, attempt, timestamps = false, steps = false, signal } = reading;
    const details = `${timestamps ? '&timestamps=true' : ''}${steps ? '&steps=true' : ''}`;
    this.#client = client;
    this.#path = `/api/v1/runs/${encodeURIComponent(runId)}`;
    this.#query = `?follow=${follow}${attempt === undefined ? '' : `&attempt=${attempt}`}${details}`;
    this.#signal = signal;
    this.#service = reading.service;
    this.#withServices = reading.withServices === true;
    this.#onOmittedService = reading.onOmittedService;
  }

  /**
   * Prints a module's log.
   * @returns The `end` event, which has the module's phase, or undefined if reading was aborted.
   */
  async read(module: string, print: Print): Promise<LogEnd | undefined> {
    if (this.#service !== undefined) return await this.#readOne(module, print, this.#service);
    const services = new Map<string, Promise<void> | undefined>();
    const end = await this.#readOne(module, (name, event) => {
      print(name, event);
      for (const service of event.type === 'execution' ? (event.services ?? []) : [])
        if (!this.#withServices) this.#onOmittedService?.(name, service);
        else if (!services.has(service)) {
          const isFull = this.#serviceStreams >= LOG_STREAMS_MAX;
          const reading = isFull ? undefined : this.#readService(module, print, service);
          // The error is thrown below, after the module's own log.
          reading?.catch(() => undefined);
          services.set(service, reading);
        }
    });
    for (const [service, reading] of services)
      await (reading ?? this.#readService(module, print, service));
    return end;
  }

  /** Prints a service's output without the notes about attempts, which the module's log has. */
  async #readService(module: string, print: Print, service: string): Promise<void> {
    const printOutput: Print = (name, event) => {
      // `idle` releases the lines that `--tail` holds back.
      if (['output', 'idle', 'end'].includes(event.type)) print(name, event, service);
    };
    this.#serviceStreams++;
    await this.#readOne(module, printOutput, service).finally(() => this.#serviceStreams--);
  }

  async #readOne(module: string, print: Print, service?: string): Promise<LogEnd | undefined> {
    const ofService = service === undefined ? '' : `&service=${encodeURIComponent(service)}`;
    const announced = new Set<number>();
    for await (const { data } of this.#client.events(
      `${this.#path}/modules/${encodeURIComponent(module)}/log${this.#query}${ofService}`,
      0,
      this.#signal,
    )) {
      const event = JSON.parse(data) as LogEventJson;
      if (event.type === 'execution') {
        // A stream that resumes before an execution's first output announces it again.
        if (announced.has(event.fence)) continue;
        announced.add(event.fence);
      }
      print(module, event);
      if (event.type === 'end') return event;
    }
    return undefined;
  }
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

/** Returns the names of the modules that have a log, ordered by start time. */
export function modulesWithLogs({ moduleList }: RunJson): string[] {
  return moduleList
    .filter(hasLog)
    .toSorted(byStart)
    .map(({ name }) => name);
}

/**
 * Whether the module is running, has printed output, or has an earlier execution whose log may be
 * lost.
 */
function hasLog({ items, phase, tail, tailOmitted, log, earlierExecutions }: ModuleJson): boolean {
  // A `foreach` module has no log of its own; only its items do.
  if (items !== null) return false;
  return (
    phase === 'running' ||
    phase === 'claimed' ||
    tail !== '' ||
    tailOmitted === true ||
    log !== null ||
    earlierExecutions > 0
  );
}

function byStart(a: ModuleJson, b: ModuleJson): number {
  return (a.startedAt ?? '').localeCompare(b.startedAt ?? '');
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
    for (const name of final === undefined ? [] : modulesWithLogs(final)) this.#add(name);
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
