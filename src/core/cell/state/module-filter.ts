/** Finds the few modules of a large run that have some property, without testing all of them each time. */
import type { ModuleRecord, RunRecord } from './state.ts';

interface Candidates {
  /** A run gets another spec when it is summarised or reopened, which edits none of its modules. */
  readonly spec: RunRecord['spec'];
  /** Includes each of the first `seen` modules that has the property. */
  readonly indexes: Set<number>;
  seen: number;
}

export class ModuleFilter {
  readonly #byRun = new WeakMap<RunRecord, Candidates>();

  noteEdit({ run, index }: ModuleRecord): void {
    this.#byRun.get(run)?.indexes.add(index);
  }

  /** @param has It must be the same test for every call, and depend only on the module and the spec. */
  modulesOf(run: RunRecord, has: (module: ModuleRecord) => boolean): ModuleRecord[] {
    let candidates = this.#byRun.get(run);
    if (candidates?.spec !== run.spec) {
      candidates = { spec: run.spec, indexes: new Set(), seen: 0 };
      this.#byRun.set(run, candidates);
    }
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
/** Its items that are running. */
export const running = new ModuleFilter();
/** Its items that have often exhausted their nodes (`streams/item-limit.ts`). */
export const requeued = new ModuleFilter();

export function noteStreamEdit(module: ModuleRecord): void {
  for (const filter of [undelivered, running, requeued]) filter.noteEdit(module);
}
