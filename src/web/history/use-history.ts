/** Hooks that load the summaries of runs, and the triggers of a pipeline. */
import type { TriggerJson } from '../../features/triggers/http/trigger-views.ts';
import type { HistoryJson } from '../../features/history/http/views.ts';
import { get, nodeNow, nonEmpty, type Fields } from '../api/api.ts';
import { useLoaded, type Loaded } from '../api/use-query.ts';
import { PAGE_SIZE } from '../overview/run-table-parts.tsx';
import { query } from '../route.ts';
import { periods } from '../ui/filters.tsx';

const PAGE_EVERY_MS = 3000;
const TRIGGERS_EVERY_MS = 10_000;
/** Each trigger costs a request, so a pipeline's page shows at most this many. */
const TRIGGERS_MAX = 8;
const REST_FACTOR = 5;

/**
 * Loads the summaries that match the filters in the URL. The previous answer stays while a changed
 * filter is loading.
 * @param fields Further query parameters. False loads nothing.
 */
export function useRunHistory(
  fields: Fields<'GET', 'history'> | false,
  { everyMs = PAGE_EVERY_MS, version = '' } = {},
): Loaded<HistoryJson> {
  const periodMs = periods.get(query('since'))?.[1];
  // The values come from the address bar, and the node validates them.
  const filter = {
    pipeline: query('name'),
    find: query('find').trim(),
    phase: query('phase'),
    trigger: query('trigger'),
    cursor: query('cursor'),
    limit: PAGE_SIZE,
    ...fields,
  } as Fields<'GET', 'history'>;
  const load = async () => {
    const since = periodMs === undefined ? '' : new Date(nodeNow() - periodMs).toISOString();
    return fields === false ? undefined : get('history', nonEmpty({ ...filter, since }));
  };
  return useLoaded(load, {
    key: String(fields !== false),
    everyMs,
    restFactor: REST_FACTOR,
    version: JSON.stringify([filter, periodMs, version]),
  });
}

/** @param names The triggers that may start the pipeline. Their list does not say which do. */
export function useTriggersOf(pipeline: string, names: readonly string[]): Loaded<TriggerJson[]> {
  const load = async (_left: AbortSignal, known: TriggerJson[] = []): Promise<TriggerJson[]> => {
    const wanted = new Set([pipeline, ...names, ...known.map(({ name }) => name)]);
    const { triggers } = await get('triggers', {});
    const details = triggers
      .filter(({ name }) => wanted.has(name))
      .slice(0, TRIGGERS_MAX)
      .map(({ id }) => get('triggers/{trigger}', { trigger: id }));
    return (await Promise.all(details)).filter((one) => one.pipeline === pipeline);
  };
  const version = JSON.stringify([...new Set(names)].toSorted());
  return useLoaded(load, { key: pipeline, everyMs: TRIGGERS_EVERY_MS, version });
}
