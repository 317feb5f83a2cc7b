/** Sets aside the ready modules that the other side of a partition may run, until it no longer can. */
import { isHeldForOtherSide } from '../cell/state/lineage/triggered-work.ts';
import type { CellState, ModuleRecord } from '../cell/state/state.ts';

export class HeldModules {
  readonly #modules = new Set<ModuleRecord>();
  #isStale = false;

  /** Whether the module must wait. If so, it is kept here. */
  holds(state: CellState, module: ModuleRecord): boolean {
    const isHeld = isHeldForOtherSide(state, module);
    if (isHeld) this.#modules.add(module);
    return isHeld;
  }

  /** Makes the next `release` return all modules. */
  cellsChanged(): void {
    this.#isStale = true;
  }

  /** Returns the modules that may no longer be held. */
  release(): ModuleRecord[] {
    if (!this.#isStale) return [];
    const modules = [...this.#modules];
    this.clear();
    return modules;
  }

  clear(): void {
    this.#modules.clear();
    this.#isStale = false;
  }
}
