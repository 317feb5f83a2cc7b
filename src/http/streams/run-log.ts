/**
 * Merges the logs of all modules of a run. Finished modules appear one after another in start
 * order, and running modules are interleaved.
 */
import { StringDecoder } from 'node:string_decoder';
import type { LogEvent, LogOptions, RunEvent } from '../../runtime/api.ts';
import { isRunFinal } from '../../core/cell/state/state.ts';
import { paced } from '../../io/pace.ts';
import { RUN_LOG_READERS_MAX } from '../limits.ts';
import type { RuntimeNodeApi } from '../../runtime/node-api.ts';
import { pickModules } from '../views/lazy-reads.ts';
import { inStartOrder, listedLog, logsInTurn, type LogSource } from './logs-in-turn.ts';

/** Passing on one event costs this many steps of the event loop's budget. */
const EVENT_STEPS = 100;

/** A log event together with its module. */
export interface RunLogEvent extends LogSource {
  readonly event: LogEvent;
}

/** Returns the text in front of each line of a log. It also identifies that log. */
export function prefixOf({ module, service }: LogSource): string {
  return service === undefined ? `${module} | ` : `${module} | [${service}] `;
}

export interface RunLogOptions extends Pick<LogOptions, 'timestamps' | 'steps' | 'wholeTail'> {
  readonly follow: boolean;
  /** Whether to include the logs of services. */
  readonly withServices?: boolean;
  /** Start with only the last N lines of each module. */
  readonly tail?: number;
  readonly signal: AbortSignal;
}

/** @throws SkeinError RUN_NOT_FOUND */
export async function* runLog(
  api: RuntimeNodeApi,
  run: string,
  { follow, withServices = false, ...options }: RunLogOptions,
): AsyncGenerator<RunLogEvent, void, void> {
  const { runId, phase, started } = await api.withRun(run, { partial: true }, async (view) => ({
    runId: view.runId,
    phase: view.phase,
    started: await pickModules(view, listedLog),
  }));
  const servicesIn = (event: LogEvent): readonly string[] =>
    withServices && event.type === 'execution' ? (event.services ?? []) : [];
  if (!follow || isRunFinal(phase)) {
    const items = logsInTurn<LogEvent>(inStartOrder(started), {
      ...options,
      withServices,
      open: ({ module, ...source }) => api.log(runId, module, { ...options, ...source }),
      present: (event) => event,
    });
    for await (const item of items) {
      if ('error' in item) throw item.error;
      // Short logs never wait for anything, so many of them would block the node.
      await paced(EVENT_STEPS);
      yield item;
    }
    return;
  }
  const readers = new Readers(({ module, ...source }) =>
    api.log(runId, module, { ...options, ...source, follow }),
  );
  const unfollow = api.follow(runId, 0, (events) => {
    for (const event of events) if (hasLog(event)) readers.add({ module: event.module });
  });
  const ended = api.wait(runId, options.signal).then(
    // Some modules' events may have been missed. When the run ends, add every module that has a
    // log; duplicates are ignored.
    (view) => readers.finish(inStartOrder(view.moduleList.flatMap((one) => listedLog(one) ?? []))),
    (error: unknown) => readers.fail(error),
  );
  try {
    for await (const each of readers.events()) {
      for (const service of servicesIn(each.event)) readers.add({ module: each.module, service });
      yield each;
    }
    await ended;
  } finally {
    unfollow();
    readers.stop();
  }
}

/**
 * Returns whether the event shows that a module has a log. A `foreach` module never has a log of
 * its own; only its items do.
 */
function hasLog({ type, module, phase, printed, attempt, items }: RunEvent): boolean {
  const begun = phase === 'running' || phase === 'claimed' || printed || attempt > 1;
  return type === 'module' && module !== '' && items === null && begun;
}

interface Offered {
  readonly event: RunLogEvent;
  readonly taken: () => void;
}

/** Reads a bounded number of module logs concurrently, with backpressure. */
class Readers {
  readonly #read: (source: LogSource) => AsyncIterable<LogEvent>;
  readonly #known = new Set<string>();
  readonly #waiting: LogSource[] = [];
  readonly #offered: Offered[] = [];
  #reading = 0;
  #isFinished = false;
  #isStopped = false;
  #failure: { readonly error: unknown } | undefined;
  #wake = (): void => undefined;

  constructor(read: (source: LogSource) => AsyncIterable<LogEvent>) {
    this.#read = read;
  }

  add(source: LogSource): void {
    if (this.#known.has(prefixOf(source)) || this.#isStopped) return;
    this.#known.add(prefixOf(source));
    this.#waiting.push(source);
    this.#begin();
  }

  finish(logs: readonly LogSource[]): void {
    for (const { module } of logs) this.add({ module });
    this.#isFinished = true;
    this.#wake();
  }

  fail(error: unknown): void {
    this.#failure ??= { error };
    this.#wake();
  }

  /** Stops reading because the consumer is gone. */
  stop(): void {
    this.#isStopped = true;
    this.#waiting.length = 0;
    for (const { taken } of this.#offered.splice(0)) taken();
  }

  async *events(): AsyncGenerator<RunLogEvent, void, void> {
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure.error;
      const next = this.#offered.shift();
      if (next !== undefined) {
        yield next.event;
        next.taken();
      } else if (this.#isFinished && this.#reading === 0) return;
      else await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }

  #begin(): void {
    while (this.#reading < RUN_LOG_READERS_MAX) {
      const source = this.#waiting.shift();
      if (source === undefined) return;
      this.#reading++;
      this.#follow(source)
        .catch((error: unknown) => this.fail(error))
        .finally(() => {
          this.#reading--;
          this.#begin();
          this.#wake();
        });
    }
  }

  async #follow(source: LogSource): Promise<void> {
    for await (const event of this.#read(source)) {
      if (this.#isStopped) return;
      await new Promise<void>((taken) => {
        this.#offered.push({ event: { ...source, event }, taken });
        this.#wake();
      });
    }
  }
}

interface OpenLine {
  readonly decoder: StringDecoder;
  /** The incomplete line so far. */
  text: string;
}

/** Converts log events to complete lines, each prefixed with its module's name. */
export async function* prefixedLines(
  events: AsyncIterable<RunLogEvent>,
): AsyncGenerator<string, void, void> {
  const open = new Map<string, OpenLine>();
  for await (const { event, ...source } of events) {
    const prefix = prefixOf(source);
    const state = open.get(prefix) ?? { decoder: new StringDecoder(), text: '' };
    open.set(prefix, state);
    if (event.type === 'output') {
      state.text += state.decoder.write(event.bytes);
      const end = state.text.lastIndexOf('\n') + 1;
      if (end === 0 && state.text.length < LINE_LENGTH_MAX) continue;
      yield named(prefix, state.text.slice(0, end === 0 ? undefined : end - 1));
      state.text = end === 0 ? '' : state.text.slice(end);
    } else if (event.type !== 'idle' && state.text !== '') {
      yield named(prefix, state.text);
      state.text = '';
    }
    if (event.type === 'end') open.delete(prefix);
  }
}

/** Longer lines are split. */
const LINE_LENGTH_MAX = 64 * 1024;

function named(prefix: string, text: string): string {
  return text
    .split('\n')
    .map((line) => `${prefix}${line}\n`)
    .join('');
}
