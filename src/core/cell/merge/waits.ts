/** Merges the `wait` modules of a run that two cells have. See src/core/cell/merge/DESIGN.md. */
import { mutant } from '../../lib/mutants.ts';
import { sentence } from '../spec/sentences.ts';
import type { CellEvent } from '../spec/types.ts';
import { wasRunning } from '../rules/partitions/carried-claims.ts';
import { endModule } from '../rules/finish.ts';
import { failList } from '../rules/lists/revise.ts';
import { failRun } from '../rules/endings/stop-run.ts';
import { ownFailure } from '../rules/executions/outcome.ts';
import { childrenOf, moduleName } from '../state/accessors.ts';
import { producersOf } from '../state/foreach.ts';
import { editModule, setOutcome } from '../state/mutate.ts';
import {
  isFinal,
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../state/state.ts';
import { setWaitOutcome } from '../answers/advance.ts';
import { ancestorsOf, isApproval } from '../waits/status.ts';

export interface WaitMerge {
  /** Whether the module at a position has the same result in both cells. */
  readonly isSame: (position: number) => boolean;
  /** Whether an effectful module behind the wait has started in the other cell. */
  readonly isSettled: boolean;
  /** Whether a failure in the other cell counts. */
  readonly stands: (theirs: ModuleRecord) => boolean;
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
  endModule(state, module, phase, theirs, events);
}

function endingCounts(
  state: CellState,
  module: ModuleRecord,
  theirs: ModuleRecord,
  { isSame, isSettled, stands }: WaitMerge,
): boolean {
  if (theirs.phase === 'failed')
    return stands(theirs) && !mutant(state.hooks, 'rejection-not-merged');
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
    child.session === 0 &&
    producersOf(other, child.index).some((theirs) => !wasRunning(theirs) && !isFinal(theirs.phase));
  for (const position of ancestorsOf(approval)) {
    const input = run.modules[position]!;
    if (input.phase !== 'succeeded' || isSame(position)) continue;
    const child = childrenOf(run, position).find(
      (one) => isUnstarted(one) && ancestorsOf(one).has(index),
    );
    if (child === undefined) continue;
    const reason = sentence('approvedElsewhere', {
      module: moduleName(approval),
      input: moduleName(input),
    });
    // The module fails too, because a later merge could not tell why the run has failed.
    failList(state, child, reason, events);
    setOutcome(state, child, ownFailure('OUTPUT_LOST', reason), 0);
    return failRun(state, run, reason, events);
  }
}
