/** Loads the keys of a run's matrices, which the run's table does not include. */
import { useMemo } from 'preact/hooks';
import { useQuery } from '../../api/use-query.ts';
import type { RunModel } from '../run-model.ts';

/** The response has a row for every module, which costs too much for larger runs. */
const MODULES_MAX = 2000;

/** Returns the keys by item name, in the order in which the item's title lists their values. */
export function useMatrixKeys(
  model: RunModel,
  isWanted: boolean,
): ReadonlyMap<string, readonly string[]> | undefined {
  const fields = isWanted && model.size <= MODULES_MAX && { run: model.runId };
  // An error is ignored, because the grid is readable without its keys.
  const { value } = useQuery('runs/{run}/results', fields, { version: model.names.length });
  return useMemo(() => {
    if (value === undefined) return undefined;
    const { itemKeys, rows } = value;
    return new Map(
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
  }, [value, model.names]);
}
