/** Adds the results of modules to their events, so that a client needs no request for each. */
import type { ModuleView, NodeApi } from '../../runtime/api.ts';
import type { RunEventJson } from '../views/events.ts';
import { eventText, type Events } from './event-texts.ts';
import { paced } from '../../io/pace.ts';
import { VALUE_LENGTH_PER_STEP } from '../../core/lib/values/opaque-json.ts';

export interface EventExtras {
  /** The name of the runs whose succeeded modules get `values`. */
  readonly valuesOf?: string | undefined;
  /** Whether modules that have succeeded or failed get `result`. */
  readonly results?: boolean;
  /** Whether a run that has succeeded gets the `values` of the module with its name. */
  readonly runValues?: boolean;
  /** If set, the events of all other triggers' runs, and of runs without a trigger, are left out. */
  readonly triggers?: readonly string[] | undefined;
  /** Whether the final state of the run leaves out its files. */
  readonly hidesFiles?: boolean;
}

const RESULT_PHASES = new Set(['succeeded', 'cached', 'failed']);

/** The number of modules that are read at once. A read takes at least one event loop turn. */
const READS_AT_ONCE_MAX = 64;
/** A longer event holds large values, and may end the turn. */
const UNPACED_LENGTH_MAX = 16 * 1024;
/** Most runs on a stream may be those of other clients, so longer values are sent only on request. */
const UNREQUESTED_VALUES_LENGTH_MAX = 4096;

export async function textWithExtras(
  api: Pick<NodeApi, 'moduleOf'>,
  events: Events,
  extras: EventExtras,
): Promise<Buffer> {
  let text = '';
  for (let at = 0; at < events.length; at += READS_AT_ONCE_MAX) {
    const group = events.slice(at, at + READS_AT_ONCE_MAX);
    const modules = await Promise.all(group.map((event) => moduleOfEvent(api, event, extras)));
    for (const [position, event] of group.entries()) {
      const own = textOfEvent(event, modules[position], extras);
      text += own;
      if (own.length <= UNPACED_LENGTH_MAX) continue;
      // The first call charges the work, and the second waits until more is allowed.
      await paced(own.length / VALUE_LENGTH_PER_STEP);
      await paced(0);
    }
  }
  return Buffer.from(text);
}

/** Returns the module whose result is added to an event, if there is one. */
async function moduleOfEvent(
  api: Pick<NodeApi, 'moduleOf'>,
  event: Events[number],
  { valuesOf, results = false, runValues = false }: EventExtras,
): Promise<ModuleView | undefined> {
  if (runValues && event.type === 'run' && event.phase === 'succeeded') {
    const named = await api.moduleOf(event.runId, event.runName).catch(() => undefined);
    if (named?.phase !== 'succeeded' || named.items !== null) return undefined;
    return event.runName === valuesOf || hasSmallValues(named) ? named : undefined;
  }
  const isWanted =
    event.type === 'module' &&
    (results
      ? RESULT_PHASES.has(event.phase)
      : event.phase === 'succeeded' && event.runName === valuesOf);
  if (!isWanted) return undefined;
  // The run may have been dropped since the event, or the module may be running again. The event
  // is then sent as it is.
  const module = await api
    .moduleOf(event.runId, event.module, { partial: results, skipsAdvice: true })
    .catch(() => undefined);
  return module?.phase === event.phase ? module : undefined;
}

function hasSmallValues({ values }: ModuleView): boolean {
  return JSON.stringify(values).length <= UNREQUESTED_VALUES_LENGTH_MAX;
}

function textOfEvent(
  event: Events[number],
  module: ModuleView | undefined,
  { results = false }: EventExtras,
): string {
  if (module === undefined) return eventText(event);
  return eventText(event, results ? { result: resultOf(module) } : { values: module.values });
}

function resultOf(module: ModuleView): NonNullable<RunEventJson['result']> {
  const { files, tail, tailOmitted, log, earlierExecutions, attempt } = module;
  const isWhole = log === null && tailOmitted !== true && earlierExecutions === 0 && attempt <= 1;
  return isWhole ? { files, log: tail } : { files };
}
