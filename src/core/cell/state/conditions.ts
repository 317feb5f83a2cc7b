/**
 * Decides whether a module may start. The reducer, waves, `foreach`, reruns, the planner and
 * explanations all use these rules.
 *
 * In most runs, a module waits for all its dependencies to succeed, and is skipped as soon as that
 * is impossible. A run that uses `if` or `continue-on-error` has `RunConditions` instead. In such a
 * run, a module waits until all its dependencies have ended, and then its condition is checked. The
 * dependencies have one of four statuses, as in GitHub Actions, and a condition lists the statuses
 * under which the module runs. A condition that also reads results or outputs has the flag `open`.
 * The leader evaluates such a condition once, for all four statuses, and the log records the
 * result. See DESIGN.md.
 */
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { specOf } from './accessors.ts';
import {
  countOf,
  isFinal,
  openModules,
  type RunConditions,
  type ModuleRecord,
  type RunRecord,
} from './state.ts';
import type { Condition, ModuleSpec, RunSpec } from '../spec/types.ts';
import { earlyNeeds, independentNeeds } from '../spec/lists/independent-rows.ts';
import { awaitedRows } from './lists/row-waits.ts';

/**
 * The statuses of a module or of its dependencies. A status covers indirect dependencies too, so a
 * failure affects all modules downstream. Statuses are bits, because a condition can list several.
 */
export const SUCCESS = 1;
export const FAILURE = 2;
export const SKIPPED = 4;
/** The run was cancelled, which overrides every other status. */
export const CANCELLED = 8;

/**
 * Whether any module uses a condition, `continue-on-error`, `after` or `together`, or may skip the
 * items of some nodes or rows. Such a run needs `RunConditions`.
 */
export function hasConditions(modules: readonly ModuleSpec[]): boolean {
  return modules.some(
    ({ condition, continueOnError, excusedItems, after, together, foreach, independentRows }) =>
      independentRows !== undefined ||
      foreach?.source.type === 'nodes' ||
      condition !== undefined ||
      continueOnError === true ||
      excusedItems !== undefined ||
      after !== undefined ||
      together !== undefined,
  );
}

/**
 * Returns the dependencies whose results matter to a module. Dependencies in `after` are omitted,
 * because they only affect the order.
 */
export function countingNeeds({ needs, after }: ModuleSpec): readonly number[] {
  return after === undefined ? needs : needs.filter((need) => !after.includes(need));
}

export function newRunConditions(modules: readonly ModuleSpec[]): RunConditions | null {
  return hasConditions(modules)
    ? { statuses: new Uint8Array(modules.length), answers: new Map(), ending: null }
    : null;
}

/**
 * Returns a finished run in a form from which its `foreach` lists can be read again. Without
 * `RunConditions`, the items that failed or were skipped would count as entries.
 * @param spec The run's full spec.
 */
export function withLists(run: RunRecord, spec: RunSpec): RunRecord {
  return { ...run, spec, flow: run.flow ?? newRunConditions(spec.modules) };
}

/** Returns a module's `if` as written in the pipeline file, or '' if it has none. */
export function conditionText({ condition }: Pick<ModuleSpec, 'condition'>): string {
  return condition?.written ?? condition?.text ?? '';
}

/** A module's `if` and `continue-on-error`, as shown to users. */
export interface ConditionFields {
  readonly if?: string;
  readonly continueOnError?: boolean;
}

/** Returns a module's `if` and `continue-on-error` for display. Most modules have neither. */
export function conditionFieldsOf(
  module: ModuleSpec,
  mayFail = module.continueOnError === true,
): ConditionFields {
  const text = conditionText(module);
  return {
    ...(text === '' ? {} : { if: text }),
    ...(mayFail ? { continueOnError: true } : {}),
  };
}

/** Whether a module has failed in a way that fails its run. */
export function isFault(module: ModuleRecord): boolean {
  return module.phase === 'failed' && !isExcused(module);
}

const excusedSets = new WeakMap<readonly number[], ReadonlySet<number>>();

/**
 * Whether `continue-on-error` allows a module to fail. If the setting covers only some items, the
 * `foreach` module may fail only if all its failed items are covered.
 */
export function isExcused(module: ModuleRecord): boolean {
  const { continueOnError, excusedItems } = specOf(module);
  if (continueOnError === true || excusedItems === undefined) return continueOnError === true;
  const excused = getOrCreate(excusedSets, excusedItems, () => new Set(excusedItems));
  if (module.item !== -1) return excused.has(module.item);
  const { first = 0, count = 0 } = module.run.expansions.get(module.index) ?? {};
  const failed = module.run.modules
    .slice(first, first + count)
    .filter(({ phase }) => phase === 'failed');
  return failed.length > 0 && failed.every(({ item }) => excused.has(item));
}

/** Whether a dependency no longer blocks its dependants. */
export function isMet({ run, phase }: ModuleRecord): boolean {
  return run.flow === null ? phase === 'succeeded' : isFinal(phase);
}

/**
 * Whether a module, or the `foreach` module of an item, is still waiting for a dependency. A stage
 * can start early, but is not skipped early, or its dependants would miss the earlier stage's result.
 */
export function awaitsNeed({ run, template }: ModuleRecord, need: number): boolean {
  const record = run.modules[need]!;
  if (record.phase !== 'expanded') return !isMet(record);
  return !earlyNeeds(run.spec, template).includes(need) || judge(run.modules[template]!) === 'skip';
}

/** Counts the dependencies that a module is still waiting for. An item counts only its own rows. */
export function countUnmet(module: ModuleRecord): number {
  if (module.item !== -1) return awaitedRows(module).length;
  return specOf(module).needs.reduce(
    (count, need) => count + (awaitsNeed(module, need) ? 1 : 0),
    0,
  );
}

/** This is keyed by a stage's outcome. `Expansion.failed` is not known yet while a run is restored. */
const hasFailedItem = new WeakMap<object, boolean>();

/**
 * Whether each item of a stage stands for itself. That is not so if the stage was skipped or
 * cancelled, or has failed without a failed item.
 */
export function goesByRow(stage: ModuleRecord): boolean {
  const { run, index, phase, outcome } = stage;
  const expansion = run.expansions.get(index);
  if (specOf(stage).independentRows === undefined || expansion === undefined) return false;
  if (phase !== 'failed') return phase === 'expanded' || phase === 'succeeded';
  const { first, count } = expansion;
  return getOrCreate(hasFailedItem, outcome ?? stage, () =>
    run.modules.slice(first, first + count).some((item) => item.phase === 'failed'),
  );
}

/** Returns the dependencies whose statuses decide whether a module runs. */
export function decidingNeeds(module: ModuleRecord): readonly number[] {
  const { run, template } = module;
  const needs = countingNeeds(specOf(module));
  const byRow = independentNeeds(run.spec, template);
  if (byRow.length === 0) return needs;
  return needs.filter((need) => !byRow.includes(need) || !goesByRow(run.modules[need]!));
}

/** Returns the combined status of a module's dependencies that have ended so far. */
export function statusOfNeeds(module: ModuleRecord): number {
  const { flow } = module.run;
  if (flow === null) return SUCCESS;
  if (flow.ending !== null) return flow.ending.cancelled ? CANCELLED : FAILURE;
  return worst(flow, decidingNeeds(module));
}

function worst({ statuses: standings }: RunConditions, needs: readonly number[]): number {
  let all = 0;
  for (const need of needs) all |= standings[need]!;
  return (all & FAILURE) !== 0 ? FAILURE : (all & SKIPPED) !== 0 ? SKIPPED : SUCCESS;
}

/** Returns the status of a module that has just ended. */
export function statusOfEnded(module: ModuleRecord, flow: RunConditions): number {
  const above = worst(flow, countingNeeds(specOf(module)));
  if (isFault(module)) return FAILURE;
  const ownSuccess = module.phase === 'succeeded' || module.phase === 'failed';
  return ownSuccess || above === FAILURE ? above : SKIPPED;
}

/**
 * Returns the status of a module that has to run again. It keeps a failure or skip that it will
 * have in any case, because a dependant that is already running may end first, and must pass that on.
 */
export function statusWhileOpen(module: ModuleRecord, flow: RunConditions): number {
  const { first = 0, count = 0 } = module.run.expansions.get(module.index) ?? {};
  if (module.run.modules.slice(first, first + count).some(isFault)) return FAILURE;
  const above = worst(flow, countingNeeds(specOf(module)));
  return above === SUCCESS ? 0 : above;
}

/**
 * Whether a module waits for the leader's decision. The leader evaluates an open condition, and
 * delays its decision on one with `awaitsStop` while a cancelled dependency is still stopping.
 */
export function needsDecision(condition: Condition | undefined): condition is Condition {
  return condition?.open === true || condition?.awaitsStop === true;
}

const ordinary: Pick<Condition, 'under' | 'open'> = { under: SUCCESS, open: false };

/**
 * Decides whether a module runs or is skipped, once its dependencies have ended. It is also used to
 * recheck a started module after a change. `ask` means that the leader must evaluate the condition
 * first.
 */
export function judge(module: ModuleRecord): 'run' | 'skip' | 'ask' {
  const { run, index, template } = module;
  if (run.flow === null) return 'run';
  const { condition } = specOf(module);
  const { under, open } = condition ?? ordinary;
  const standing = statusOfNeeds(module);
  const answer = run.flow.answers.get(index) ?? run.flow.answers.get(template);
  if ((under & standing) === 0) return 'skip';
  if (needsDecision(condition) && answer === undefined) return 'ask';
  return open && (answer! & standing) === 0 ? 'skip' : 'run';
}

/**
 * Whether a module's condition still awaits the leader's evaluation. Items use their `foreach`
 * module's result.
 */
export function isUnanswered({ run, template }: ModuleRecord): boolean {
  return (
    run.flow !== null &&
    needsDecision(run.spec.modules[template]!.condition) &&
    !run.flow.answers.has(template)
  );
}

/** Whether a module will start as soon as its remaining dependencies succeed. */
export function followsSuccess(module: ModuleRecord): boolean {
  const { condition } = specOf(module);
  return module.run.flow === null || (condition === undefined && statusOfNeeds(module) === SUCCESS);
}

/**
 * Whether a run can end: all modules are final, and the files of reused results are confirmed to
 * exist. A failed or cancelled run does not wait for that confirmation.
 */
export function isDone(run: RunRecord): boolean {
  if (openModules(run) > 0) return false;
  return run.unconfirmed.size === 0 || (run.flow?.ending ?? null) !== null || hasFault(run);
}

/** Whether a run has a failure that `continue-on-error` does not cover. */
export function hasFault(run: RunRecord): boolean {
  return countOf(run, 'failed') > 0 && (run.flow === null || run.modules.some(isFault));
}

const unplaceableByName = new WeakMap<object, ReadonlyMap<string, string>>();

/** Returns the unmet requirements for which `--skip-unplaceable` has skipped a module, if it has. */
export function unplaceableLacks({ unplaceable }: RunSpec, module: string): string | undefined {
  if (unplaceable === undefined) return undefined;
  if (!unplaceableByName.has(unplaceable))
    unplaceableByName.set(
      unplaceable,
      new Map(unplaceable.map(({ name, lacks }) => [name, lacks])),
    );
  return unplaceableByName.get(unplaceable)!.get(module);
}
