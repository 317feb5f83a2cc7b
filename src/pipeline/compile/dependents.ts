/** Finds the modules that are behind others, directly or indirectly. */
import type { ModuleSpec } from '../../core/cell/spec/types.ts';

/** Adds everything that `next` leads to, each with the value of the nearest starting point. */
export function reachable<K, V>(
  starts: ReadonlyMap<K, V>,
  next: (key: K) => readonly K[],
): Map<K, V> {
  const found = new Map(starts);
  for (const [key, value] of found)
    for (const each of next(key)) if (!found.has(each)) found.set(each, value);
  return found;
}

/** Returns a function that lists the direct dependents of the module at a position. */
export function dependentsOf(
  modules: readonly ModuleSpec[],
  needsOf: (module: ModuleSpec) => readonly number[],
): (at: number) => readonly number[] {
  const dependents = modules.map((): number[] => []);
  for (const [at, module] of modules.entries())
    for (const need of needsOf(module)) dependents[need]!.push(at);
  return (at) => dependents[at]!;
}

/** Returns the positions of the modules that `isChosen` selects, and of everything downstream. */
export function withDependents(
  modules: readonly ModuleSpec[],
  isChosen: (module: ModuleSpec, at: number) => boolean,
): Set<number> {
  const chosen = [...modules.entries()].filter(([at, module]) => isChosen(module, at));
  const dependents = dependentsOf(modules, ({ needs }) => needs);
  return new Set(reachable(new Map(chosen), dependents).keys());
}
