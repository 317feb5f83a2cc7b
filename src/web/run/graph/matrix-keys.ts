/** Loads the keys of a run's matrices, which the run's table does not include. */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { RunResultsJson } from '../../../http/views/results.ts';
import { apiFetch } from '../../api/api.ts';
import type { RunModel } from '../run-model.ts';

/** The response has a row for every module, which costs too much for larger runs. */
const MODULES_MAX = 2000;

/** Returns the keys by item name, in the order in which the item's title lists their values. */
export function useMatrixKeys(
  model: RunModel,
  isWanted: boolean,
): ReadonlyMap<string, readonly string[]> | undefined {
  const keys = useSignal<ReadonlyMap<string, readonly string[]> | undefined>(undefined);
  useEffect(() => {
    if (!isWanted || model.size > MODULES_MAX) return;
    const load = async (): Promise<void> => {
      const response = await apiFetch(`runs/${model.runId}/results`);
      const { itemKeys, rows } = (await response.json()) as RunResultsJson;
      keys.value = new Map(
        rows.map(({ name, item }) => {
          const own = itemKeys.filter((key) => key in item);
          const title = model.titles[model.positionOf(name) ?? -1] ?? '';
          // Another matrix may list the same keys in a different order. Show no keys in that case.
          const isInOrder = title.endsWith(
            `(${own.map((key) => item[key] as string | number).join(', ')})`,
          );
          return [name, isInOrder && own.length > 1 ? own : []];
        }),
      );
    };
    // The grid is readable without its keys.
    load().catch(() => undefined);
  }, [model.names, isWanted]);
  return keys.value;
}
