/**
 * Merges the logs of all modules of a run. Finished modules appear one after another in start
 * order, and running modules are interleaved.
 */
import { StringDecoder } from 'node:string_decoder';
import type { LogEvent, LogOptions, ModuleView, NodeApi, RunEvent } from '../../../runtime/api.ts';
import { isFinalPhase } from '../../../runtime/node-api.ts';
import { RUN_LOG_READERS_MAX } from '../limits.ts';

/** A log event together with its module. */
export interface RunLogEvent {
  readonly module: string;
  readonly event: LogEvent;
}

export interface RunLogOptions extends Pick<LogOptions, 'timestamps' | 'steps'> {
  readonly follow: boolean;
  /** Start with only the last N lines of each module. */
  readonly tail?: number;
  readonly signal: AbortSignal;
}

/** @throws SkeinError RUN_NOT_FOUND */
export async function* runLog(
  api: NodeApi,
  run: string,
  { follow, ...options }: RunLogOptions,
): AsyncGenerator<RunLogEvent, void, void> {
  const { runId, phase, moduleList } = await api.run(run);
  if (!follow || isFinalPhase(phase)) {
    for (const module of printing(moduleList))
      for await (const event of api.log(runId, module, options)) yield { module, event };
    return;
  }
  const readers = new Readers((module) => api.log(runId, module, { ...options, follow }));
  const unfollow = api.follow(runId, 0, (events) => {
    for (const event of events) if (hasLog(event)) readers.add(event.module);
  });
  const ended = api.wait(runId, options.signal).then(
    // Some modules' events may have been missed. When the run ends, add every module that has a
    // log; duplicates are ignored.
    (view) => readers.finish(printing(view.moduleList)),
    (error: unknown) => readers.fail(error),
  );
  try {
    yield* readers.events();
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

function printing(modules: readonly ModuleView[]): string[] {
  return modules
    .filter(
      ({ items, phase, tail, log, earlierExecutions }) =>
        items === null &&
        (phase === 'running' ||
          phase === 'claimed' ||
          tail !== '' ||
          log !== null ||
          earlierExecutions > 0),
    )
    .toSorted((a, b) => a.startedAt - b.startedAt)
    .map(({ name }) => name);
}

interface Offered {
  readonly event: RunLogEvent;
  readonly taken: () => void;
}

/** Reads a bounded number of module logs concurrently, with backpressure. */
class Readers {
  readonly #read: (module: string) => AsyncIterable<LogEvent>;
  readonly #known = new Set<string>();
  readonly #waiting: string[] = [];
  readonly #offered: Offered[] = [];
  #reading = 0;
  #isFinished = false;
  #isStopped = false;
  #failure: { readonly error: unknown } | undefined;
  #wake = (): void => undefined;

  constructor(read: (module: string) => AsyncIterable<LogEvent>) {
    this.#read = read;
  }

  add(module: string): void {
    if (this.#known.has(module) || this.#isStopped) return;
    this.#known.add(module);
    this.#waiting.push(module);
    this.#begin();
  }

  finish(modules: readonly string[]): void {
    for (const module of modules) this.add(module);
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
      const module = this.#waiting.shift();
      if (module === undefined) return;
      this.#reading++;
      this.#follow(module)
        .catch((error: unknown) => this.fail(error))
        .finally(() => {
          this.#reading--;
          this.#begin();
          this.#wake();
        });
    }
  }

  async #follow(module: string): Promise<void> {
    for await (const event of this.#read(module)) {
      if (this.#isStopped) return;
      await new Promise<void>((taken) => {
        this.#offered.push({ event: { module, event }, taken });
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
  for await (const { module, event } of events) {
    const state = open.get(module) ?? { decoder: new StringDecoder(), text: '' };
    open.set(module, state);
    if (event.type === 'output') {
      state.text += state.decoder.write(event.bytes);
      const end = state.text.lastIndexOf('\n') + 1;
      if (end === 0 && state.text.length < LINE_LENGTH_MAX) continue;
      yield named(module, state.text.slice(0, end === 0 ? undefined : end - 1));
      state.text = end === 0 ? '' : state.text.slice(end);
    } else if (event.type !== 'idle' && state.text !== '') {
      yield named(module, state.text);
      state.text = '';
    }
    if (event.type === 'end') open.delete(module);
  }
}

/** Longer lines are split. */
const LINE_LENGTH_MAX = 64 * 1024;

function named(module: string, text: string): string {
  return text
    .split('\n')
    .map((line) => `${module} | ${line}\n`)
    .join('');
}
