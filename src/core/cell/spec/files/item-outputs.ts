/** Finds the outputs whose files become items. A directory that their pattern matches is left out. */
import type { ModuleSpec } from '../types.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';

const known = new WeakMap<readonly ModuleSpec[], ReadonlyMap<number, readonly string[]>>();

/** Returns their names, by the position of their module. The result is memoised. */
export function itemOutputs(
  modules: readonly ModuleSpec[],
): ReadonlyMap<number, readonly string[]> {
  let found = known.get(modules);
  if (found !== undefined) return found;
  const names = new Map<number, string[]>();
  for (const { foreach } of modules)
    if (foreach?.source.type === 'files')
      getOrCreate(names, foreach.source.module, () => []).push(foreach.source.output);
  known.set(modules, (found = names));
  return found;
}
