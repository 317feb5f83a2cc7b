/** Merges the `wait` modules of a run that two cells have. See src/core/cell/merge/DESIGN.md. */
import { sentence } from '../../spec/sentences.ts';
import type { CellEvent } from '../../spec/types.ts';
import { wasRunning } from '../../rules/partitions/carried-claims.ts';
import { endModule, failRun } from '../../rules/finish.ts';
import { childrenOf, isRejected, moduleName } from '../../state/accessors.ts';
import { producersOf } from '../../state/foreach.ts';
import { editModule } from '../../state/mutate.ts';
import {
  isFinal,
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../state/state.ts';
import { setWaitOutcome } from '../../answers/advance.ts';
import { ancestorsOf, isApproval, waitsOf } from '../../waits/status.ts';

export interface WaitMerge {
  /** Whether the module at a position has the same result in both cells. */
  readonly isSame: (position: number) => boolean;
  /** Whether an effectful module behind the wait has started in the other cell. */
  readonly isSettled: boolean;
}

/** Gives an unfinished `wait` module the answer, the timeout or the kept event of the other cell. */
export function takeWait(
  state: CellState,
  module: ModuleRecord,
  theirs: ModuleRecord,
  merge: WaitMerge,
  events: CellEvent[],
): void {
  const { outcome, phase } = theirs;
  if (isFinal(module.phase) || outcome === null) return;
  const counts = isFinal(phase) && endingCounts(state, module, theirs, merge);
  if (!counts) {
    // An event does not belong to any inputs, so it is kept until this cell reaches the wait.
    const isEvent = outcome.values['answer'] === 'received';
    if (isEvent && module.outcome === null) setWaitOutcome(state, module, outcome);
    return;
  }
  setWaitOutcome(state, module, outcome);
  editModule(state, module).startedAt = theirs.startedAt;
  endModule(state, module, phase, theirs.note, events);
}

function endingCounts(
  state: CellState,
  module: ModuleRecord,
  theirs: ModuleRecord,
  { isSame, isSettled }: WaitMerge,
): boolean {
  if (theirs.phase === 'failed') return isSettled || module.waitingOn === 0;
  if (theirs.phase !== 'succeeded') return false;
  if (isSettled && !(isApproval(module) && guardsMore(module, theirs.run))) return true;
  return theirs.outcome?.valuesCut !== true && [...ancestorsOf(module)].every(isSame);
}

/**
 * Whether an approval that the other cell has acted on still guards a module that has not started.
 * It is false while the other cell runs a dependant, which asking again would interrupt.
 */
function guardsMore({ run, index }: ModuleRecord, other: RunRecord): boolean {
  const theirs = childrenOf(run, index)
    .filter(({ phase }) => !isFinal(phase))
    .flatMap((child) => producersOf(other, child.index));
  return !theirs.some(wasRunning) && theirs.some(({ acceptedFence }) => acceptedFence === 0);
}

/**
 * Fails a run that has just imported an approval of other results, if a module behind the approval
 * has yet to start and would get this cell's results.
 */
export function failIfBypassed(
  state: CellState,
  approval: ModuleRecord,
  other: RunRecord,
  isSame: WaitMerge['isSame'],
  events: CellEvent[],
): void {
  const { run, phase, index } = approval;
  if (phase !== 'succeeded' || isRunFinal(run.phase) || (run.flow?.ending ?? null) !== null) return;
  const isUnstarted = (child: ModuleRecord): boolean =>
    !isFinal(child.phase) &&
    producersOf(other, child.index).some((theirs) => !wasRunning(theirs) && !isFinal(theirs.phase));
  const differing = [...ancestorsOf(approval)].find(
    (position) =>
      run.modules[position]!.phase === 'succeeded' &&
      !isSame(position) &&
      childrenOf(run, position).some(
        (child) => isUnstarted(child) && ancestorsOf(child).has(index),
      ),
  );
  if (differing === undefined) return;
  const values = { module: moduleName(approval), input: moduleName(run.modules[differing]!) };
  failRun(state, run, sentence('approvedElsewhere', values), events);
}

/** Whether `own` has rejected an approval that `other` has granted. */
export function overrules(own: RunRecord, other: RunRecord): boolean {
  return conflictOf(own, other) !== undefined;
}

function conflictOf(rejecting: RunRecord, granting: RunRecord): ModuleRecord | undefined {
  return waitsOf(rejecting).find(
    (module) => isRejected(module) && granting.modules[module.index]!.phase === 'succeeded',
  );
}

/**
 * Fails a live run whose approval the other cell has rejected. Both cells can have taken an answer
 * only if a node was wrongly declared off or lost, or if one of the answers was never committed.
 */
export function failIfOverruled(
  state: CellState,
  own: RunRecord,
  other: RunRecord,
  events: CellEvent[],
): void {
  const rejected = conflictOf(other, own);
  if (rejected === undefined || isRunFinal(own.phase) || (own.flow?.ending ?? null) !== null)
    return;
  const values = { module: moduleName(rejected), note: rejected.note };
  failRun(state, own, sentence('rejectedElsewhere', values), events);
}
