/** Reads the views that have one entry for each module, without building all entries at once. */
import type { Slice } from '../../core/lib/slice.ts';
import { inSlices } from '../../io/in-slices.ts';
import type { ModuleView } from '../../runtime/api.ts';
import type { LazyRunView } from '../../runtime/client/views/views.ts';

/** Building the view of one module costs this many `Slice` steps. */
const MODULE_STEPS = 100;

/** Returns what `pick` makes of the modules of a run, except where that is undefined. */
export function pickModules<T>(
  { moduleList }: LazyRunView,
  pick: (module: ModuleView) => T | undefined,
): Promise<T[]> {
  return inSlices(function* (slice: Slice) {
    const picked: T[] = [];
    for (const module of moduleList) {
      const one = pick(module);
      if (one !== undefined) picked.push(one);
      if (slice.spent(MODULE_STEPS)) yield undefined;
    }
    return picked;
  });
}
