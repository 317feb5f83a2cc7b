/**
 * Keeps a partition from running the work of a trigger twice. Nobody is there to decide about such a
 * run, so its modules are taken to have side effects unless they say otherwise. Unlike effectful
 * ones, they have no lease: one that was claimed before the partition counts as interrupted.
 */
import { mutant } from '../../../lib/mutants.ts';
import { hasOneWatcher } from '../../spec/watched-directory.ts';
import { decodeValue } from '../../tables/values.ts';
import { supports } from '../../spec/level.ts';
import type { ModuleSpec, RunSpec } from '../../spec/types.ts';
import { specOf } from '../accessors.ts';
import type { CellState, ModuleRecord, RunRecord } from '../state.ts';
import { hasExclusiveDivergedCell, mayBeImported } from './remote-executions.ts';

/** Whether a run is a job, or a trigger has started it other than to build a commit. */
function isTriggeredWork({ trigger, occasion, debounce, unique, modules }: RunSpec): boolean {
  // Only its options tell a submitted job from a call whose caller waits for the result.
  if (trigger === undefined)
    return (debounce ?? unique) !== undefined || modules.at(-1)?.wait?.isDelay === true;
  if (trigger.kind === 'schedule') return true;
  const isPush = trigger.kind === 'webhook' && (occasion?.subject.commit ?? '') !== '';
  return !isPush && occasion?.build === undefined;
}

/** Whether a module is taken to have side effects if it belongs to triggered work. */
export function mayHaveEffects({ cache, hasNoEffects, wait }: ModuleSpec): boolean {
  return cache !== true && hasNoEffects !== true && wait === undefined;
}

/** Whether only one side of a partition may start a module, although it need not be effectful. */
export function runsOnOneSide({ level }: CellState, module: ModuleRecord): boolean {
  if (!supports(level, 'triggeredWorkRunsOnce') || !isTriggeredWork(module.run.spec)) return false;
  return mayHaveEffects(specOf(module));
}

/** Whether a run has yet to start the triggered work that its failed duplicate has tried. */
export function wouldRepeatFailure(state: CellState, run: RunRecord, other: RunRecord): boolean {
  const isAtWork = (module: ModuleRecord): boolean => module.fence + module.acceptedFence !== 0;
  return (
    other.phase === 'failed' &&
    other.modules.some(isAtWork) &&
    run.modules.some((module) => runsOnOneSide(state, module)) &&
    !run.modules.some((module) => runsOnOneSide(state, module) && isAtWork(module))
  );
}

/** Whether this cell leaves triggered work to another one, which may still have a leader. */
export function leavesTriggeredWork(state: CellState): boolean {
  return hasExclusiveDivergedCell(state) && !mutant(state.hooks, 'triggered-work-not-held');
}

/** Whether a module waits because the other side of a partition may run it. */
export function isHeldForOtherSide(state: CellState, module: ModuleRecord): boolean {
  const { run } = module;
  if (!run.shared || !leavesTriggeredWork(state)) return false;
  // Effectful modules wait for their permit.
  if (specOf(module).effectful) return false;
  return runsOnOneSide(state, module) && !hasArrivedOnlyHere(state, run);
}

/**
 * Whether the other side cannot have a run, because what has caused it is newer than the takeover:
 * its trigger, its delivery, or its file in a directory that only one node watches.
 */
function hasArrivedOnlyHere(state: CellState, run: RunRecord): boolean {
  const { spec, submittedAt } = run;
  const isNew = (at: number): boolean =>
    [...state.lineage.divergedCells.values()].every(
      ({ exclusive, since, sharesNewWork, imports }) =>
        !exclusive || (at > since && !(sharesNewWork && mayBeImported(imports, run))),
    );
  if (spec.trigger === undefined) return false;
  const { name, kind } = spec.trigger;
  const row = state.tables.triggers.rows.get(name)?.find(({ id }) => id === spec.occasion?.trigger);
  if (row !== undefined && isNew(row.at) && row.at <= state.now) return true;
  if (!isNew(submittedAt)) return false;
  if (kind !== 'files') return kind === 'webhook';
  const files = row && decodeValue('triggers', row.versions[0].value)?.on.files;
  return files !== undefined && hasOneWatcher(files);
}
