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

export async function textWithExtras(
  api: Pick<NodeApi, 'moduleOf'>,
  events: Events,
  { valuesOf, results = false }: EventExtras,
): Promise<Buffer> {
  let text = '';
  for (const event of events) {
    const isWanted =
      event.type === 'module' &&
      (results
        ? RESULT_PHASES.has(event.phase)
        : event.phase === 'succeeded' && event.runName === valuesOf);
    // The run may have been dropped since the event, or the module may be running again. The event
    // is then sent as it is.
    const module = isWanted
      ? await api.moduleOf(event.runId, event.module, { partial: results }).catch(() => undefined)
      : undefined;
    if (!isWanted || module?.phase !== event.phase) text += eventText(event);
    else
      text += eventText(event, results ? { result: resultOf(module) } : { values: module.values });
  }
  return Buffer.from(text);
}

function resultOf(module: ModuleView): NonNullable<RunEventJson['result']> {
  const { files, tail, tailOmitted, log, earlierExecutions, attempt } = module;
  const isWhole = log === null && tailOmitted !== true && earlierExecutions === 0 && attempt <= 1;
  return isWhole ? { files, log: tail } : { files };
}
