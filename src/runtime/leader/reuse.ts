/**
 * Completes ready modules from cached results. Such modules do not run, so they need no free slot.
 */
import { LOOKUPS_PER_ENTRY_MAX, resumable, reusable } from '../../core/cell/lookups/lookups.ts';
import {
  isRunFinal,
  moduleAt,
  type CellState,
  type ModuleRecord,
} from '../../core/cell/state/state.ts';
import type { CellEvent, ClaimItem } from '../../core/cell/spec/types.ts';

export class Reuse {
  readonly #propose: (claims: readonly ClaimItem[]) => void;

  constructor(propose: (claims: readonly ClaimItem[]) => void) {
    this.#propose = propose;
  }

  /** Checks all ready modules once, because the previous leader may not have processed them. */
  rebuild(state: CellState): void {
    for (const run of state.runs.values())
      if (!isRunFinal(run.phase)) this.#take(state, run.modules);
  }

  onEvents(state: CellState, events: readonly CellEvent[]): void {
    const ready: ModuleRecord[] = [];
    for (const event of events) {
      if (event.type === 'runSubmitted' || event.type === 'runTurn')
        this.#take(state, state.runs.get(event.run)?.modules ?? []);
      if (event.type === 'expanded')
        this.#take(
          state,
          state.runs.get(event.run)?.modules.slice(event.first, event.first + event.count) ?? [],
        );
      const module =
        event.type === 'module' && event.phase === 'ready'
          ? moduleAt(state, event.run, event.module)
          : undefined;
      if (module !== undefined) ready.push(module);
    }
    if (ready.length > 0) this.#take(state, ready);
  }

  #take(state: CellState, modules: readonly ModuleRecord[]): void {
    const claims = [...resumable(state, modules), ...reusable(state, modules)];
    for (let from = 0; from < claims.length; from += LOOKUPS_PER_ENTRY_MAX)
      this.#propose(claims.slice(from, from + LOOKUPS_PER_ENTRY_MAX));
  }
}
