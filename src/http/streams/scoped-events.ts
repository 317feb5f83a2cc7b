/** Selects the events that a token with a scope may receive. */
import { isSkeinError } from '../../errors.ts';
import type { NodeApi } from '../../runtime/api.ts';
import type { Events } from './event-texts.ts';

/** A stream remembers for this many runs whether they belong to its triggers. */
const KNOWN_RUNS_MAX = 10_000;

/** Returns a function that leaves out the events of runs that belong to none of `triggers`. */
export function eventsOfTriggers(
  api: Pick<NodeApi, 'summary'>,
  triggers: readonly string[],
): (events: Events) => Promise<Events> {
  const known = new Map<string, boolean>();
  const isOwn = async (runId: string): Promise<boolean> => {
    try {
      const { trigger } = await api.summary(runId);
      return trigger !== undefined && triggers.includes(trigger.name);
    } catch (error) {
      if (isSkeinError(error, 'RUN_NOT_FOUND')) return false;
      throw error;
    }
  };
  return async (events) => {
    if (known.size > KNOWN_RUNS_MAX) known.clear();
    const runIds = new Set(events.flatMap((event) => ('runId' in event ? [event.runId] : [])));
    const unknown = [...runIds].filter((runId) => !known.has(runId));
    await Promise.all(unknown.map(async (runId) => known.set(runId, await isOwn(runId))));
    return events.filter((event) => !('runId' in event) || known.get(event.runId));
  };
}
