/**
 * Reads the logs of a run's modules one after another, for both `skein logs` and the API. A short
 * log comes from the run's view. The others are requested a few ahead, which hides the round trips.
 */
import type { LogEvent, ModuleView } from '../../runtime/api.ts';
import type { ModuleJson } from '../views/runs.ts';
import { shortLogEvents, type LogSelection, type ShortLog } from './short-log.ts';

/** The number of modules' logs that are open at the same time. */
const OPEN_LOGS_MAX = 8;

/** A module that has a log. */
export interface ListedLog {
  readonly module: string;
  /** In Unix milliseconds. */
  readonly startedAt: number;
  readonly short: ShortLog | undefined;
}

export interface LogSource {
  readonly module: string;
  /** Set for the log of one of the module's services. */
  readonly service?: string;
}

/** An event of a log, or the error that has ended it. The logs of other modules still follow. */
export type LogItem<Event> = LogSource & ({ readonly event: Event } | { readonly error: unknown });

interface AnyEvent {
  readonly type: string;
  readonly services?: readonly string[] | undefined;
}

export interface LogAccess<Event> extends LogSelection {
  /** Whether the logs of a module's services follow its own. */
  readonly withServices: boolean;
  /** Requests a log, with the same selection. */
  readonly open: (source: LogSource) => AsyncIterable<Event>;
  /** Converts an event of a short log to the form that `open` yields. */
  readonly present: (event: LogEvent) => Event;
}

/**
 * Returns undefined unless the module is running, has printed output, or has an earlier execution
 * whose log may be lost. A `foreach` module has no log of its own; only its items do.
 */
export function listedLog(view: ModuleView | ModuleJson): ListedLog | undefined {
  const { name, items, phase, tail, tailIndex, tailOmitted, log, earlierExecutions } = view;
  const isRunning = phase === 'running' || phase === 'claimed';
  const hasPrinted = tail !== '' || tailOmitted === true || log !== null || earlierExecutions > 0;
  if (items !== null || !(isRunning || hasPrinted)) return undefined;
  const { fence, attempt, node, nodeId, error } = view;
  return {
    module: name,
    startedAt: new Date(view.startedAt ?? 0).getTime(),
    short:
      tailIndex === undefined
        ? undefined
        : { phase, fence, attempt, node, nodeId, tail, tailIndex, code: error?.code },
  };
}

export function inStartOrder(logs: readonly ListedLog[]): ListedLog[] {
  return logs.toSorted((a, b) => a.startedAt - b.startedAt);
}

export async function* logsInTurn<Event extends AnyEvent>(
  logs: readonly ListedLog[],
  access: LogAccess<Event>,
): AsyncGenerator<LogItem<Event>, void, void> {
  const unopened = logs.filter(({ short }) => short === undefined).toReversed();
  const opened: OpenLog<Event>[] = [];
  try {
    for (const { module, short } of logs) {
      if (short !== undefined) {
        for (const event of shortLogEvents(short, access))
          yield { module, event: access.present(event) };
        continue;
      }
      while (opened.length < OPEN_LOGS_MAX && unopened.length > 0) {
        const items = withServices(unopened.pop()!.module, access);
        opened.push({ items, first: items.next() });
      }
      const { items, first } = opened[0]!;
      for (let next = await first; next.done !== true; next = await items.next()) yield next.value;
      opened.shift();
    }
  } finally {
    // Each closes once its first item has arrived, which the consumer need not wait for.
    for (const { items } of opened) void items.return();
  }
}

interface OpenLog<Event> {
  readonly items: AsyncGenerator<LogItem<Event>, void, void>;
  readonly first: Promise<IteratorResult<LogItem<Event>, void>>;
}

/** Yields a module's log, and then those of its services. It never throws. */
async function* withServices<Event extends AnyEvent>(
  module: string,
  access: LogAccess<Event>,
): AsyncGenerator<LogItem<Event>, void, void> {
  const services = new Set<string>();
  try {
    for await (const event of access.open({ module })) {
      for (const service of event.services ?? []) services.add(service);
      yield { module, event };
    }
    for (const service of access.withServices ? services : [])
      for await (const event of access.open({ module, service })) yield { module, service, event };
  } catch (error) {
    yield { module, error };
  }
}
