/** Finds the effectful modules that have run on both branches of a fork. */
import { moduleName, specOf } from '../../core/cell/state/accessors.ts';
import { executionsOf } from '../../core/cell/state/history/execution-history.ts';
import { fenceAt } from '../../core/cell/state/lineage/lineage.ts';
import { isFinal, type CellState, type ModuleRecord } from '../../core/cell/state/state.ts';
import type { Fence, NodeId } from '../../core/lib/ids.ts';

type Execution = ReturnType<typeof executionsOf>[number];

export interface RepeatedEffect {
  /** The short ID of the run. */
  readonly run: string;
  readonly module: string;
}

/** The lowest fences that the branch can have granted after two points in its log. */
export interface BranchFences {
  readonly fork: Fence;
  /** A snapshot with memory can be from any time in this term. */
  readonly lastCommonTerm: Fence;
}

/** The effectful modules that this node's branch may have started since the fork. */
export class BranchEffects {
  /** All the executions that the branch knows of each such module, by `effectKey`. */
  readonly #executions = new Map<string, readonly Execution[]>();
  readonly #self: NodeId;
  readonly #successorFence: Fence;

  /** @param state The first state of the successor that continues the branch. */
  constructor(self: NodeId, state: CellState, fences: BranchFences) {
    this.#self = self;
    this.#successorFence = fenceAt(state, state.appliedIndex, 0);
    for (const [key, modules] of Map.groupBy(effectfulModules(state), effectKey))
      if (modules.some((module) => mayHaveRunAlone(module, fences)))
        this.#executions.set(
          key,
          modules.flatMap((module) => executionsOf(module)),
        );
  }

  /** Returns those for which the merge has brought an execution of the other branch. */
  repeatedIn(merged: CellState): RepeatedEffect[] {
    const repeated = new Map<string, RepeatedEffect>();
    for (const module of effectfulModules(merged)) {
      const key = effectKey(module);
      const own = this.#executions.get(key);
      if (own !== undefined && executionsOf(module).some((one) => this.#isForeign(one, own)))
        repeated.set(key, { run: module.run.shortId, module: moduleName(module) });
    }
    return [...repeated.values()];
  }

  #isForeign(execution: Execution, own: readonly Execution[]): boolean {
    const { fence, nodeId } = execution;
    const known = own.find((one) => one.fence === fence && one.nodeId === nodeId);
    if (known === undefined) return nodeId !== this.#self || fence < this.#successorFence;
    // Both branches can grant the same fence, and only one may know how an earlier execution ended.
    if (known.end === 'running' || !hasResult(execution)) return false;
    return !hasResult(known) || known.durationMs !== execution.durationMs;
  }
}

/**
 * An execution from the last common term may be on both branches. It counts only if no retry is due,
 * because the other branch would then not have started the module again.
 */
function mayHaveRunAlone(module: ModuleRecord, fences: BranchFences): boolean {
  return executionsOf(module).some(({ fence, end }) => {
    const isLastAttempt = end === 'running' || isFinal(module.phase);
    return fence >= (isLastAttempt ? fences.lastCommonTerm : fences.fork);
  });
}

function hasResult({ end }: Execution): boolean {
  return end === 'succeeded' || end === 'failed';
}

function* effectfulModules({ runs }: CellState): Generator<ModuleRecord> {
  for (const { modules } of runs.values())
    for (const module of modules) if (specOf(module).effectful) yield module;
}

/** The runs of one request, such as those of a schedule, count as one. */
function effectKey(module: ModuleRecord): string {
  return `${module.run.requestKey} ${moduleName(module)}`;
}
