/**
 * The one rule of who may begin: reducer, waves, `foreach`, reruns, foresight and explanations ask here.
 *
 * In most runs every module waits for the success of all that it needs, and is skipped as soon as that cannot come. A run
 * in which a module says otherwise (`if`, `continue-on-error`) has a `Flow`: there each module waits until all that it
 * needs has ended, however it did, and is judged then. How its needs stand is one of four words, as at GitHub; a condition
 * names those under which the module is executed. Only what also depends on results and outputs is left open: whoever
 * leads evaluates that once, for all four words, and the log keeps the answer (DESIGN.md).
 */
import { specOf } from './accessors.ts';
import {
  countOf,
  isFinal,
  openModules,
  type Flow,
  type ModuleRecord,
  type RunRecord,
} from './state.ts';
import type { Condition, ModuleSpec } from '../spec/types.ts';

/**
 * How a module, or what it needs, stands: with all that came before it, so that a failure is seen from however far behind.
 * Bits, since a condition names some of them.
 */
export const SUCCESS = 1;
export const FAILURE = 2;
export const SKIPPED = 4;
/** The run was cancelled: nothing else counts then. */
export const CANCELLED = 8;

/** Whether a run with these modules has a `Flow`. */
export function hasConditions(modules: readonly ModuleSpec[]): boolean {
  return modules.some(
    ({ condition, continueOnError, excusedItems, after, together }) =>
      condition !== undefined ||
      continueOnError === true ||
      excusedItems !== undefined ||
      after !== undefined ||
      together !== undefined,
  );
}

/** What a module needs, without that after which it only comes. */
export function countingNeeds({ needs, after }: ModuleSpec): readonly number[] {
  return after === undefined ? needs : needs.filter((need) => !after.includes(need));
}

export function newFlow(modules: readonly ModuleSpec[]): Flow | null {
  return hasConditions(modules)
    ? { standings: new Uint8Array(modules.length), answers: new Map(), ending: null }
    : null;
}

/** The `if` of a module as it stands in its file; '' = it has none. */
export function conditionText({ condition }: Pick<ModuleSpec, 'condition'>): string {
  return condition?.written ?? condition?.text ?? '';
}

/** What people are told of a module's `if` and `continue-on-error`. */
export interface Terms {
  readonly if?: string;
  readonly continueOnError?: boolean;
}

/** Empty for most modules. */
export function termsOf(module: ModuleSpec, mayFail = module.continueOnError === true): Terms {
  const text = conditionText(module);
  return {
    ...(text === '' ? {} : { if: text }),
    ...(mayFail ? { continueOnError: true } : {}),
  };
}

/** It failed, and the run with it. */
export function isFault(module: ModuleRecord): boolean {
  return module.phase === 'failed' && !isExcused(module);
}

const excusedSets = new WeakMap<readonly number[], ReadonlySet<number>>();

/** Whether it may fail. Where only some items may, their module is excused when no other one has failed. */
export function isExcused(module: ModuleRecord): boolean {
  const { continueOnError, excusedItems } = specOf(module);
  if (continueOnError === true || excusedItems === undefined) return continueOnError === true;
  let excused = excusedSets.get(excusedItems);
  if (excused === undefined) excusedSets.set(excusedItems, (excused = new Set(excusedItems)));
  if (module.item !== -1) return excused.has(module.item);
  const { first = 0, count = 0 } = module.run.expansions.get(module.index) ?? {};
  const failed = module.run.modules
    .slice(first, first + count)
    .filter(({ phase }) => phase === 'failed');
  return failed.length > 0 && failed.every(({ item }) => excused.has(item));
}

/** Whether a module waits no more for this one, which it needs. */
export function isMet({ run, phase }: ModuleRecord): boolean {
  return run.flow === null ? phase === 'succeeded' : isFinal(phase);
}

/** What a module still waits for; an item waits for nothing itself. */
export function countUnmet(module: ModuleRecord): number {
  if (module.item !== -1) return 0;
  const { modules } = module.run;
  return specOf(module).needs.reduce((count, need) => count + (isMet(modules[need]!) ? 0 : 1), 0);
}

/** How what a module needs stands, as far as it has ended. */
export function standingOfNeeds(module: ModuleRecord): number {
  const { flow } = module.run;
  if (flow === null) return SUCCESS;
  if (flow.ending !== null) return flow.ending.cancelled ? CANCELLED : FAILURE;
  return worst(flow, countingNeeds(specOf(module)));
}

function worst({ standings }: Flow, needs: readonly number[]): number {
  let all = 0;
  for (const need of needs) all |= standings[need]!;
  return (all & FAILURE) !== 0 ? FAILURE : (all & SKIPPED) !== 0 ? SKIPPED : SUCCESS;
}

/** How a module stands that has just ended. */
export function standingOf(module: ModuleRecord, flow: Flow): number {
  const above = worst(flow, countingNeeds(specOf(module)));
  if (isFault(module)) return FAILURE;
  const ownSuccess = module.phase === 'succeeded' || module.phase === 'failed';
  return ownSuccess || above === FAILURE ? above : SKIPPED;
}

const ordinary: Pick<Condition, 'under' | 'open'> = { under: SUCCESS, open: false };

/**
 * What becomes of a module when all that it needs has ended, or of one that has begun when something has changed since.
 * `ask`: its condition has to be evaluated.
 */
export function judge(module: ModuleRecord): 'run' | 'skip' | 'ask' {
  const { run, index, template } = module;
  if (run.flow === null) return 'run';
  const { under, open } = specOf(module).condition ?? ordinary;
  const standing = standingOfNeeds(module);
  const answer = run.flow.answers.get(index) ?? run.flow.answers.get(template);
  if ((under & standing) === 0) return 'skip';
  if (open && answer === undefined) return 'ask';
  return open && (answer! & standing) === 0 ? 'skip' : 'run';
}

/** Its condition is open, and nobody has evaluated it. An item goes with its module. */
export function isUnanswered({ run, template }: ModuleRecord): boolean {
  return (
    run.flow !== null &&
    run.spec.modules[template]!.condition?.open === true &&
    !run.flow.answers.has(template)
  );
}

/** Whether a module begins as soon as what it still waits for has succeeded. */
export function followsSuccess(module: ModuleRecord): boolean {
  const { condition } = specOf(module);
  return (
    module.run.flow === null || (condition === undefined && standingOfNeeds(module) === SUCCESS)
  );
}

/**
 * Whether a run can end: all modules are final, and the files that it took over are confirmed. A run that failed need
 * not wait for those.
 */
export function isDone(run: RunRecord): boolean {
  if (openModules(run) > 0) return false;
  return run.unconfirmed.size === 0 || (run.flow?.ending ?? null) !== null || hasFault(run);
}

/** Whether anything went wrong that the run does not get over. */
export function hasFault(run: RunRecord): boolean {
  return countOf(run, 'failed') > 0 && (run.flow === null || run.modules.some(isFault));
}
