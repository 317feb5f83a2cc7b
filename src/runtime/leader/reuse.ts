/**
 * Completes ready modules from cached results. Such modules do not run, so they need no free slot.
 */
import { resumable, reusable } from '../../core/cell/lookups/lookups.ts';
import { isCached } from '../../core/cell/rules/reuse/cache.ts';
import { isResumed } from '../../core/cell/rules/reuse/resume.ts';
import { specOf } from '../../core/cell/state/accessors.ts';
import {
  isRunFinal,
  moduleAt,
  type CellState,
  type ModuleRecord,
} from '../../core/cell/state/state.ts';
import type { CellEvent, ClaimItem } from '../../core/cell/spec/types.ts';
import type { NodeContext } from '../context.ts';

/**
 * The number of modules that are looked up per event loop turn. A leader that blocks for too long
 * steps down, and its successor would begin with the same lookups.
 */
const LOOKUPS_PER_TURN = 256;
/** The number of modules that are checked per turn for whether they need a lookup. */
const CHECKS_PER_TURN = 5000;

export class Reuse {
  readonly #context: Pick<NodeContext, 'after'>;
  readonly #propose: (claims: readonly ClaimItem[]) => void;
  readonly #isPreparing: () => boolean;
  /** The modules that wait for a later turn. */
  readonly #waiting = new Set<ModuleRecord>();
  /** Parts of long lists that have not been checked yet. */
  #unchecked: (readonly ModuleRecord[])[] = [];

  /** @param isPreparing Whether the memos that lookups use are still being filled. */
  constructor(
    context: Pick<NodeContext, 'after'>,
    propose: (claims: readonly ClaimItem[]) => void,
    isPreparing: () => boolean = () => false,
  ) {
    this.#isPreparing = isPreparing;
    this.#context = context;
    this.#propose = propose;
  }

  stop(): void {
    this.#waiting.clear();
    this.#unchecked = [];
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

  /** A timer is set unless this is true. */
  get #isIdle(): boolean {
    return this.#waiting.size + this.#unchecked.length === 0;
  }

  #take(state: CellState, modules: readonly ModuleRecord[]): void {
    const wasIdle = this.#isIdle;
    this.#check(modules.slice(0, CHECKS_PER_TURN));
    for (let from = CHECKS_PER_TURN; from < modules.length; from += CHECKS_PER_TURN)
      this.#unchecked.push(modules.slice(from, from + CHECKS_PER_TURN));
    if (!wasIdle) return;
    // A turn that expands or gathers a long list is long enough without the lookup.
    if (this.#unchecked.length > 0 || modules.some(mayGatherLongList))
      this.#context.after(0, () => this.#lookUpSome(state));
    else this.#lookUpSome(state);
  }

  #check(modules: readonly ModuleRecord[]): void {
    for (const module of modules) if (mayBeReused(module)) this.#waiting.add(module);
  }

  #lookUpSome(state: CellState): void {
    if (this.#isPreparing() && !this.#isIdle) {
      this.#context.after(0, () => this.#lookUpSome(state));
      return;
    }
    if (this.#waiting.size === 0) this.#check(this.#unchecked.shift() ?? []);
    const modules: ModuleRecord[] = [];
    for (const module of this.#waiting) {
      if (modules.length === LOOKUPS_PER_TURN) break;
      this.#waiting.delete(module);
      // The run may have been removed, or replaced by a merge.
      if (moduleAt(state, module.run.number, module.index) === module) modules.push(module);
    }
    if (!this.#isIdle) this.#context.after(0, () => this.#lookUpSome(state));
    const claims = [...resumable(state, modules), ...reusable(state, modules)];
    if (claims.length > 0) this.#propose(claims);
  }
}

function mayBeReused(module: ModuleRecord): boolean {
  if (module.phase !== 'ready') return false;
  return isCached(specOf(module)) || isResumed(module);
}

function mayGatherLongList({ item, run }: ModuleRecord): boolean {
  return item === -1 && run.modules.length - run.spec.modules.length > CHECKS_PER_TURN;
}
