/**
 * Evaluates modules' `if` conditions on the leader and proposes the decisions. The work is spread
 * over event loop turns, so that heartbeats continue. Runs are served round-robin, so that no run
 * delays the others for long.
 */
import { specOf } from '../../core/cell/state/accessors.ts';
import {
  countItems,
  isFiles,
  itemsAhead,
  pathsOfFiles,
  valuesFor,
} from '../../core/cell/state/foreach.ts';
import { inputsHashOfModule } from '../../core/cell/state/inputs.ts';
import { itemBase } from '../../core/cell/spec/files/item-files.ts';
import { itemFileOf } from '../../core/lib/paths/item-file.ts';
import { ERROR_MESSAGE_LENGTH_MAX, FOREACH_ITEMS_MAX } from '../../core/cell/spec/limits.ts';
import { namesLengthMax } from '../../core/cell/spec/files/file-names.ts';
import { clip } from '../../core/cell/state/mutate.ts';
import { needEnd, neverStarted } from '../../core/cell/state/dependency-results.ts';
import { awaitsStop } from '../../core/cell/state/scheduling/permits.ts';
import { seenParams } from '../../core/cell/spec/visible-params.ts';
import { declaredParams } from '../../core/cell/spec/files/source.ts';
import { moduleAt, type CellState, type ModuleRecord } from '../../core/cell/state/state.ts';
import type { CellEvent, Decision } from '../../core/cell/spec/types.ts';
import { awaitsCondition } from '../../core/cell/state/waves.ts';
import type { RunNumber } from '../../core/lib/ids.ts';
import { Slice } from '../../core/lib/slice.ts';
import { errorMessage } from '../../errors.ts';
import type { Timer } from '../../ports/clock.ts';
import type { ConditionContext, ConditionItem, EvaluateCondition } from '../../ports/conditions.ts';
import type { NodeContext } from '../context.ts';
import { stepsPerTurn } from '../turns.ts';
import { withoutTypes } from '../../core/lib/value-types.ts';
import { isCleanup } from '../../core/cell/state/failed-values/rule.ts';
import { lackingNeed, rowEnd, rowValues } from '../../core/cell/state/lists/same-row.ts';
import { rowNeeds } from '../../core/cell/spec/lists/rows.ts';
import { withBooleanColumns } from '../../core/cell/spec/lists/cell-conversions.ts';
import { booleanColumnsOf } from '../../core/cell/state/lists/boolean-columns.ts';
import { writtenColumns } from '../../core/cell/spec/lists/written-columns.ts';

/** The maximum number of decisions per log entry. */
const DECISIONS_PER_ENTRY = 16;
/** The maximum number of items that the decisions of one log entry cover. Each takes one byte. */
const ITEMS_PER_ENTRY = 160_000;
/** Collecting the result of one dependency costs this many steps of the `Slice` work budget. */
const STEPS_PER_NEED = 10;

export interface ConditionsInit {
  readonly context: NodeContext;
  readonly evaluate: EvaluateCondition;
  readonly state: () => CellState;
  readonly propose: (items: readonly Decision[]) => void;
}

interface Evaluation {
  readonly module: ModuleRecord;
  readonly work: Generator<undefined, Decision>;
}

export class Conditions {
  readonly #init: ConditionsInit;
  /**
   * The modules whose conditions await evaluation, by run and module index. The value is the
   * evaluation in progress, if any. Runs are served in map order.
   */
  readonly #pending = new Map<RunNumber, Map<number, Evaluation | undefined>>();
  /**
   * The work budget for one event loop turn. Only `#timer` refills it, so all log entries applied
   * in the same turn share the budget.
   */
  readonly #slice: Slice;
  #timer: Timer | undefined;
  /** The modules whose evaluation waits for a cancelled dependency to stop. */
  readonly #held = new Set<ModuleRecord>();

  constructor(init: ConditionsInit) {
    this.#init = init;
    this.#slice = new Slice(stepsPerTurn(init.context));
  }

  /**
   * Queues all conditions that still await evaluation, since the previous leader may have left some
   * undecided.
   */
  rebuild(): void {
    for (const { flow, modules } of this.#init.state().runs.values())
      if (flow !== null) for (const module of modules.filter(awaitsCondition)) this.#add(module);
    this.#work();
  }

  onEvents(events: readonly CellEvent[]): void {
    // The end of a stopping execution has no event of its own.
    for (const module of this.#held) {
      if (awaitsStop(this.#init.state(), module)) continue;
      this.#held.delete(module);
      this.#add(module);
    }
    for (const event of events) {
      if (event.type !== 'module' || (event.phase !== 'waiting' && event.phase !== 'expanded'))
        continue;
      const module = moduleAt(this.#init.state(), event.run, event.module);
      if (module !== undefined && awaitsCondition(module)) this.#add(module);
    }
    if (this.#pending.size > 0) this.#work();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#pending.clear();
    this.#held.clear();
  }

  /**
   * Queues a module. An evaluation in progress restarts, because the module's dependencies may have
   * changed.
   */
  #add({ run, index }: ModuleRecord): void {
    const modules = this.#pending.get(run.number) ?? new Map<number, Evaluation | undefined>();
    this.#pending.set(run.number, modules.set(index, undefined));
  }

  #work(): void {
    const decisions: Decision[] = [];
    for (const [run, modules] of this.#pending) {
      if (this.#slice.over) break;
      this.#advance(run, modules, decisions);
      this.#pending.delete(run);
      if (modules.size > 0) this.#pending.set(run, modules);
    }
    for (const batch of inBatches(decisions)) this.#init.propose(batch);
    if (this.#pending.size === 0) return;
    this.#timer ??= this.#init.context.after(0, () => {
      this.#timer = undefined;
      this.#slice.refill(stepsPerTurn(this.#init.context));
      this.#work();
    });
  }

  /**
   * Evaluates the pending conditions of one run until none is left or the work budget is used up.
   */
  #advance(
    run: RunNumber,
    modules: Map<number, Evaluation | undefined>,
    decisions: Decision[],
  ): void {
    for (const [index, started] of modules) {
      if (this.#slice.over) return;
      // The run may have been cancelled or replaced since the last turn.
      const module = moduleAt(this.#init.state(), run, index);
      if (module !== undefined && awaitsStop(this.#init.state(), module)) this.#held.add(module);
      else if (module !== undefined && awaitsCondition(module)) {
        const evaluation =
          started?.module === module
            ? started
            : {
                module,
                work: decisionOf(this.#init.state(), module, this.#init.evaluate, this.#slice),
              };
        const next = evaluation.work.next();
        if (next.done !== true) return void modules.set(index, evaluation);
        decisions.push(next.value);
      }
      modules.delete(index);
    }
  }
}

function* inBatches(decisions: readonly Decision[]): Generator<readonly Decision[]> {
  let batch: Decision[] = [];
  let items = 0;
  for (const decision of decisions) {
    items += decision.items.length;
    if (batch.length === DECISIONS_PER_ENTRY || (batch.length > 0 && items > ITEMS_PER_ENTRY)) {
      yield batch;
      batch = [];
      items = decision.items.length;
    }
    batch.push(decision);
  }
  if (batch.length > 0) yield batch;
}

/** Evaluates the condition of a module whose dependencies have ended. */
export function* decisionOf(
  state: CellState,
  module: ModuleRecord,
  evaluate: EvaluateCondition,
  slice: Slice,
): Generator<undefined, Decision> {
  const { run, index } = module;
  const decision = {
    run: run.number,
    module: index,
    inputsHash: inputsHashOfModule(state, module),
    problem: '',
  };
  const columns = booleanColumnsOf(run, specOf(module));
  const { condition } = withBooleanColumns(specOf(module), columns);
  const context = yield* contextOf(module, slice);
  const items = (): readonly ConditionItem[] => itemsOf(module, FOREACH_ITEMS_MAX);
  try {
    return {
      ...decision,
      ...(yield* evaluate(condition!.text, context, items, slice)),
    };
  } catch (error) {
    const message = errorMessage(error);
    const problem = clip(`\`if\`: ${message}`, ERROR_MESSAGE_LENGTH_MAX);
    return { ...decision, under: 0, items: new Uint8Array(0), problem };
  }
}

function* contextOf(module: ModuleRecord, slice: Slice): Generator<undefined, ConditionContext> {
  const { run, index } = module;
  const needs: [string, ConditionContext['needs'][string]][] = [];
  for (const need of specOf(module).needs) {
    const { name } = run.spec.modules[need]!;
    const start = neverStarted(run, need) ? { neverStarted: true } : {};
    needs.push([
      name,
      {
        outputs: withoutTypes(valuesFor(run, specOf(module), need)),
        ...needEnd(run, need),
        ...start,
      },
    ]);
    if (slice.spent(STEPS_PER_NEED + (run.expansions.get(need)?.count ?? 0))) yield undefined;
  }
  // The condition of a stage that starts early reads no dependency, whose rows may be unfinished.
  const ofRows = specOf(module).independentRows?.startsEarly ? [] : rowNeeds(run.spec, index);
  const needsOfRow = (item: number): ConditionContext['needs'] => {
    const row = { run, template: index, item };
    const all = Object.fromEntries(needs);
    for (const need of ofRows) {
      const { name } = run.spec.modules[need]!;
      all[name] = {
        ...all[name],
        outputs: withoutTypes(rowValues(row, need)),
        ...rowEnd(row, need),
      };
    }
    return all;
  };
  const isRowBlocked = (item: number): boolean =>
    !isCleanup(specOf(module)) && lackingNeed({ run, template: index, item }) !== undefined;
  return {
    ...(ofRows.length > 0 && { needsOfRow, isRowBlocked }),
    params: declaredParams(seenParams(run.spec, index)),
    needs: Object.fromEntries(needs),
    writtenColumns: writtenColumns(run.spec, specOf(module)),
    run: { id: run.runId, name: run.spec.name },
    ...(run.spec.trigger && { trigger: run.spec.trigger }),
  };
}

/** @throws Error if the items are files whose paths are not in the log. */
function itemsOf(module: ModuleRecord, max: number): readonly ConditionItem[] {
  const { foreach } = specOf(module);
  if (foreach === undefined) return [];
  // The reducer reports a list that is invalid or too long.
  const count = countItems(module.run, specOf(module), max);
  if (typeof count !== 'number') return [];
  if (!isFiles(foreach.source)) return itemsAhead(module.run, specOf(module));
  const paths = pathsOfFiles(module.run, foreach.source);
  if (paths === undefined)
    throw new Error(
      `the paths of the files are not available; together they may have at most ${namesLengthMax(count)} characters. Select the files with a pattern instead`,
    );
  return paths.map((path) => ({ type: 'path', file: itemFileOf(path, itemBase({ foreach })) }));
}
