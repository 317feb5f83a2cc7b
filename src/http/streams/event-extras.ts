/** Adds the results of modules to their events, so that a client needs no request for each. */
import type { ModuleView, NodeApi } from '../../runtime/api.ts';
import type { RunEventJson } from '../views/events.ts';
import { eventText, type Events } from './event-texts.ts';

export interface EventExtras {
  /** The name of the runs whose succeeded modules get `values`. */
  readonly valuesOf?: string | undefined;
  /** Whether modules that have succeeded or failed get `result`. */
  readonly results?: boolean;
}

const RESULT_PHASES = new Set(['succeeded', 'cached', 'failed']);

/** The number of modules that are read at once. A read takes at least one event loop turn. */
const READS_AT_ONCE_MAX = 64;

export async function textWithExtras(
  api: Pick<NodeApi, 'moduleOf'>,
  events: Events,
  extras: EventExtras,
): Promise<Buffer> {
  let text = '';
  for (let at = 0; at < events.length; at += READS_AT_ONCE_MAX) {
    const group = events.slice(at, at + READS_AT_ONCE_MAX);
    text += (await Promise.all(group.map((event) => textOfEvent(api, event, extras)))).join('');
  }
  return Buffer.from(text);
}

async function textOfEvent(
  api: Pick<NodeApi, 'moduleOf'>,
  event: Events[number],
  { valuesOf, results = false }: EventExtras,
): Promise<string> {
  const isWanted =
    event.type === 'module' &&
    (results
      ? RESULT_PHASES.has(event.phase)
      : event.phase === 'succeeded' && event.runName === valuesOf);
  if (!isWanted) return eventText(event);
  // The run may have been dropped since the event, or the module may be running again. The event
  // is then sent as it is.
  const module = await api
    .moduleOf(event.runId, event.module, { partial: results })
    .catch(() => undefined);
  if (module?.phase !== event.phase) return eventText(event);
  return eventText(event, results ? { result: resultOf(module) } : { values: module.values });
}

function resultOf(module: ModuleView): NonNullable<RunEventJson['result']> {
  const { files, tail, tailOmitted, log, earlierExecutions, attempt } = module;
  const isWhole = log === null && tailOmitted !== true && earlierExecutions === 0 && attempt <= 1;
  return isWhole ? { files, log: tail } : { files };
}
