/** Remembers what follows from the modules of a task alone, because all its jobs share them. */
import { isTaskModule } from './task-modules.ts';
import type { ModuleSpec } from './types.ts';

type Modules = readonly ModuleSpec[];

/**
 * Whether many runs may have these very modules. What is derived from the list of a `foreach`
 * belongs to one run.
 */
export function isTemplate(modules: Modules): boolean {
  return modules.every((module) => isTaskModule(module) && module.foreach === undefined);
}

/** Returns a function that calls `compute` once for a template, and each time for other modules. */
export function perTemplate<T>(): (modules: Modules, compute: () => T) => T {
  const known = new WeakMap<Modules, T>();
  return (modules, compute) => {
    const value = known.get(modules);
    if (value !== undefined) return value;
    const computed = compute();
    if (isTemplate(modules)) known.set(modules, computed);
    return computed;
  };
}
