/**
 * Compares duplicate runs, which two sides of a partition created for one request. Nothing here
 * depends on which cell asks. See src/core/cell/merge/DESIGN.md.
 */
import { mutant } from '../../../lib/mutants.ts';
import { supports } from '../../spec/level.ts';
import { runIdOf } from '../../spec/run-id.ts';
import { cancelledFor, hasEffects, isRejected, moduleName, specOf } from '../accessors.ts';
import {
  isFinal,
  countOf,
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../state.ts';
import { originsOf, publicIdOf } from '../lineage/lineage.ts';

export function indexRun({ runsByKey }: CellState, { requestKey, number }: RunRecord): void {
  const numbers = new Set(runsByKey.get(requestKey)).add(number);
  runsByKey.set(
    requestKey,
    [...numbers].sort((a, b) => a - b),
  );
}

export function unindexRun({ runsByKey }: CellState, { requestKey, number }: RunRecord): void {
  const rest = (runsByKey.get(requestKey) ?? []).filter((other) => other !== number);
  if (rest.length === 0) runsByKey.delete(requestKey);
  else runsByKey.set(requestKey, rest);
}

/** Returns the live and finished runs that have a request key. */
export function runsOfKey({ runsByKey, runs }: CellState, key: string): RunRecord[] {
  return (runsByKey.get(key) ?? []).flatMap((number) => runs.get(number) ?? []);
}

/** Whether a run has this ID or alias. */
export function hasId(state: CellState, run: RunRecord, id: string): boolean {
  return originsOf(state, run.number).some(({ cell, number }) => runIdOf(cell, number) === id);
}

/** Returns the other runs of a run's request. */
export function duplicatesOf(state: CellState, run: RunRecord): RunRecord[] {
  const precedes = (one: RunRecord, other: RunRecord): boolean =>
    other.earlierRuns.some((id) => hasId(state, one, id));
  return runsOfKey(state, run.requestKey).filter(
    (other) => other !== run && !precedes(other, run) && !precedes(run, other),
  );
}

/** Whether a run is live and has not been cancelled. */
export function isWanted(run: RunRecord): boolean {
  return !isRunFinal(run.phase) && cancelledFor(run) === undefined;
}

/** Returns 2 if a module has succeeded, 1 if it has ever started, and otherwise 0. */
function progressOf({ phase, fence, acceptedFence }: ModuleRecord): number {
  return phase === 'succeeded' ? 2 : Math.sign(fence + acceptedFence);
}

export function isInProgress({ phase, fence, countedFence, past }: ModuleRecord): boolean {
  return !isFinal(phase) && fence !== countedFence && past.every((one) => one.fence !== fence);
}

function effectsOf({ modules }: RunRecord): number {
  return modules.reduce((sum, one) => sum + (specOf(one).effectful ? progressOf(one) : 0), 0);
}

/** Whether an effectful module was stopped, so that it would have to start again. */
function isStoppedEffect(module: ModuleRecord): boolean {
  const last = module.past.at(-1);
  const isStopped = last?.end === 'stopped' && last.fence === module.fence;
  return isStopped && specOf(module).effectful && !isFinal(module.phase);
}

function hasStoppedEffect({ modules }: RunRecord): boolean {
  return modules.some(isStoppedEffect);
}

/** Orders runs with the furthest first, and cancelled runs last. */
function byProgress(state: CellState, a: RunRecord, b: RunRecord): number {
  return (
    Number(isWanted(b)) - Number(isWanted(a)) ||
    effectsOf(b) - effectsOf(a) ||
    Number(hasStoppedEffect(a)) - Number(hasStoppedEffect(b)) ||
    countOf(b, 'succeeded') - countOf(a, 'succeeded') ||
    Math.sign(b.startedAt) - Math.sign(a.startedAt) ||
    (publicIdOf(state, a.number) < publicIdOf(state, b.number) ? -1 : 1)
  );
}

/** Computes the run for which `run` is held, which `state.held` caches. */
export function holderOfRun(state: CellState, run: RunRecord): RunRecord | undefined {
  if (isRunFinal(run.phase)) return undefined;
  const [furthest] = runsOfKey(state, run.requestKey)
    .filter(({ phase }) => !isRunFinal(phase))
    .sort((a, b) => byProgress(state, a, b));
  return furthest === run || mutant(state.hooks, 'duplicate-not-held') ? undefined : furthest;
}

/**
 * Whether a run has ended in a way that leaves nothing for a duplicate to do. A merge can overrule
 * a failure, so a failure counts only if the duplicate would repeat an effect or a rejected approval.
 * After a cancel, a duplicate may likewise still clean up unless that would repeat an effect.
 * @param duplicate By default, one that has not started.
 */
export function endsDuplicates(state: CellState, run: RunRecord, duplicate?: RunRecord): boolean {
  const isCalledOff = run.phase === 'cancelled' && ['user', 'replaced'].includes(run.cancelCode);
  if (run.phase !== 'failed' && !isCalledOff) return run.phase === 'succeeded';
  if (run.modules.some(isRejected)) return true;
  if (duplicate === undefined) return run.cancelCode === 'replaced' || hasEffects(run);
  // A `foreach` module succeeds without any effect if its list is empty or all its items are skipped.
  if (!hasEffects(run) && supports(state.level, 'onlyStartedEffects')) return false;
  const effects = duplicate.modules.filter((module) => specOf(module).effectful);
  // An effect that is in progress need not start again.
  const reached = new Map(
    effects.map((one) => [moduleName(one), isInProgress(one) ? 2 : progressOf(one)]),
  );
  return run.modules.some(
    (module) =>
      reached.has(specOf(module).name) &&
      progressOf(module) > (reached.get(moduleName(module)) ?? 0),
  );
}

/**
 * Whether a held run would start an effectful module again that its hold has stopped, although its
 * duplicate has started that module too, and has failed.
 */
export function wouldRestartEffect(state: CellState, held: RunRecord, other: RunRecord): boolean {
  if (other.phase !== 'failed' || state.held.get(held.number) !== other.number) return false;
  const started = new Set(other.modules.filter((one) => progressOf(one) > 0).map(moduleName));
  return held.modules.some((one) => isStoppedEffect(one) && started.has(moduleName(one)));
}
