/**
 * Lets a reader see a run as it was at one moment, while later entries change it. Nothing is copied
 * up front: `editModule` hands the readers a copy of each module before its first change.
 */
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import type { ModuleRecord, RunRecord } from '../state.ts';

/** The module lists of the open readers of each run. */
const listsOfReaders = new WeakMap<RunRecord, Set<ModuleRecord[]>>();

/** Gives the readers of a module's run their copy of it. Call it before the module changes. */
export function preserveForReaders(module: ModuleRecord): void {
  const lists = listsOfReaders.get(module.run);
  if (lists === undefined) return;
  // A shallow copy is enough, because the objects in a record are replaced instead of changed.
  let copy: ModuleRecord | undefined;
  for (const list of lists)
    if (list[module.index] === module) list[module.index] = copy ??= { ...module };
}

export class FrozenRun {
  /** The run as it was. Its modules refer to the live run, so pass on those of `module` instead. */
  readonly run: RunRecord;
  readonly #live: RunRecord;
  readonly #modules: ModuleRecord[];

  /** The caller must call `close`, or the copies stay for as long as the run does. */
  constructor(live: RunRecord) {
    this.#live = live;
    this.#modules = live.modules.slice();
    this.run = { ...live, modules: this.#modules, expansions: new Map(live.expansions) };
    getOrCreate(listsOfReaders, live, () => new Set()).add(this.#modules);
  }

  /** Returns a new copy of a module as it was. */
  module(index: number): ModuleRecord {
    return { ...this.#modules[index]!, run: this.run };
  }

  /** Puts another record in a module's place, for this reader only. */
  replace(module: ModuleRecord): void {
    this.#modules[module.index] = module;
  }

  close(): void {
    const lists = listsOfReaders.get(this.#live);
    lists?.delete(this.#modules);
    if (lists?.size === 0) listsOfReaders.delete(this.#live);
  }
}
