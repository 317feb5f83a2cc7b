/**
 * Counts the higher-priority ready modules that compete with a module for capacity. Priority aging
 * is ignored, because it depends on the planner's in-memory state.
 */
import { admissionProblem } from '../../cell/state/scheduling/admission.ts';
import { specOf } from '../../cell/state/accessors.ts';
import { sessionFits } from '../../cell/state/scheduling/node-capacity.ts';
import { modulePolicy, PRIORITY_MAX, runPolicy } from '../../cell/spec/policy.ts';
import type { Requirement } from '../../cell/spec/matching.ts';
import {
  countOf,
  isRunFinal,
  type CellState,
  type RunRecord,
  type SessionRecord,
} from '../../cell/state/state.ts';
import type { ModuleSpec, RunSpec } from '../../cell/spec/types.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { EXPLAIN_SCAN_MODULES_MAX } from '../limits.ts';

/** Returns the effective priority of a module, from 1 to 10 (highest). */
export function priorityOf(spec: RunSpec, module: ModuleSpec): number {
  const own = modulePolicy(module).priority;
  return own === 0 ? runPolicy(spec).priority : own;
}

const ownPriorities = new WeakMap<RunSpec, boolean>();

/**
 * Whether any module overrides the priority of its run. The result is cached per run. Most runs
 * have no overrides, so callers can use the run's module counts instead of visiting each module.
 */
export function hasOwnPriorities(spec: RunSpec): boolean {
  return getOrCreate(ownPriorities, spec, () =>
    spec.modules.some((module) => modulePolicy(module).priority !== 0),
  );
}

/** Counts the ready modules that are waiting only for capacity, by requirement and priority. */
export class Competition {
  readonly #counts = new Map<
    string,
    { readonly requirement: Requirement; readonly byPriority: number[] }
  >();
  #left = EXPLAIN_SCAN_MODULES_MAX;

  /**
   * Counts the ready modules of all runs, oldest run first, until the scan limit is reached.
   * @param now Wall-clock time in ms.
   */
  constructor(state: CellState, now: number) {
    for (const run of state.runs.values()) {
      if (isRunFinal(run.phase) || countOf(run, 'ready') === 0) continue;
      this.#add(state, run, now);
      if (this.#left === 0) return;
    }
  }

  /** Whether the scan hit its limit, in which case the counts are lower bounds. */
  get isTruncated(): boolean {
    return this.#left === 0;
  }

  #add(state: CellState, run: RunRecord, now: number): void {
    let last: Requirement | undefined;
    let byPriority: number[] = [];
    for (const module of run.modules) {
      if (this.#left === 0) return;
      this.#left--;
      if (
        module.phase !== 'ready' ||
        module.notBefore > now ||
        admissionProblem(state, module) !== ''
      )
        continue;
      const { requirement } = module;
      if (requirement !== last) byPriority = this.#countsOf((last = requirement));
      const priority = priorityOf(run.spec, specOf(module));
      byPriority[priority]!++;
    }
  }

  #countsOf(requirement: Requirement): number[] {
    const counts = getOrCreate(this.#counts, requirement.key, () => ({
      requirement,
      byPriority: Array.from({ length: PRIORITY_MAX + 1 }, () => 0),
    }));
    return counts.byPriority;
  }

  /**
   * Counts the modules above `priority` whose requirements this node meets.
   * @param capacity If given, only modules that fit into this free capacity are counted.
   */
  ahead(
    priority: number,
    session: SessionRecord,
    capacity?: { readonly milliCpu: number; readonly memory: number },
  ): number {
    let count = 0;
    for (const { requirement, byPriority } of this.#counts.values()) {
      if (
        capacity !== undefined &&
        (requirement.milliCpu > capacity.milliCpu ||
          (requirement.memory > 0 && requirement.memory > capacity.memory))
      )
        continue;
      if (sessionFits(session, requirement))
        for (let above = priority + 1; above <= PRIORITY_MAX; above++) count += byPriority[above]!;
    }
    return count;
  }
}
