/** Finds the few modules of a large run that have some property, without testing all of them each time. */
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import type { ModuleRecord, RunRecord } from './state.ts';

interface Candidates {
  /** Includes each of the first `seen` modules that has the property. */
  readonly indexes: Set<number>;
  seen: number;
}

export class ModuleFilter {
  readonly #byRun = new WeakMap<RunRecord, Candidates>();

  noteEdit({ run, index }: ModuleRecord): void {
    this.#byRun.get(run)?.indexes.add(index);
  }

  /** @param has It must be the same test for every call, and depend only on the module. */
  modulesOf(run: RunRecord, has: (module: ModuleRecord) => boolean): ModuleRecord[] {
    const candidates = getOrCreate(this.#byRun, run, () => ({
      indexes: new Set<number>(),
      seen: 0,
    }));
    const { indexes } = candidates;
    while (candidates.seen < run.modules.length) indexes.add(candidates.seen++);
    for (const index of indexes) {
      const module = run.modules[index];
      if (module === undefined || !has(module)) indexes.delete(index);
    }
    return [...indexes].sort((a, b) => a - b).map((index) => run.modules[index]!);
  }
}

/** The items of each streaming run that wait for their receiver (`streams/window.ts`). */
export const undelivered = new ModuleFilter();
