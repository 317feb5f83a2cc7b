/** Forms the union of the executions that one module had in two cells, by fence. */
import type { Fence } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { requeueClaim, undoLoss } from '../rules/executions/attempts.ts';
import { reserveForNode } from '../rules/partitions/carried-claims.ts';
import { moduleEvent } from '../rules/endings/close-module.ts';
import { isValidSuccess, keepHistory } from '../rules/partitions/foreign-results.ts';
import { PAST_EXECUTIONS_MAX } from '../spec/limits.ts';
import type { CellEvent } from '../spec/types.ts';
import { specOf } from '../state/accessors.ts';
import { executionsOf } from '../state/history/execution-history.ts';
import { dropClaim, editModule, keepExecution, keepPast, setOutcome } from '../state/mutate.ts';
import { isFinal, type CellState, type ModuleRecord } from '../state/state.ts';
import { areOfOneCell } from './fences.ts';
import { isInProgress } from './pairs.ts';
import { isPostponed } from '../state/history/postponed.ts';

/** A cell only presumes that a lost or stopped execution has ended, whereas a node reports the rest. */
const certainty = { running: 0, lost: 0, stopped: 1, returned: 2, failed: 2, succeeded: 2 };

/** Returns how certain a record is that an execution has ended. */
function certaintyOf(module: ModuleRecord, fence: Fence): number {
  const known = executionsOf(module).find((one) => one.fence === fence);
  if (known !== undefined) return certainty[known.end];
  return isDropped(module, fence) || fence === module.countedFence ? certainty.returned : 0;
}

/** A full history has dropped the executions that came before it in the same cell. */
function isDropped({ past, lostFence }: ModuleRecord, fence: Fence): boolean {
  if (past.length < PAST_EXECUTIONS_MAX || fence === lostFence) return false;
  return past.every((one) => fence < one.fence && areOfOneCell(fence, one.fence));
}

function isRunning(module: ModuleRecord, other: ModuleRecord): boolean {
  return isInProgress(module) && certaintyOf(other, module.fence) < certainty.returned;
}

/**
 * Whether a module has a success or a running execution that overrules its failure in `failed`. One
 * that an earlier merge had to discard still counts, unless the module has failed again since.
 */
export function outlives(module: ModuleRecord, failed: ModuleRecord): boolean {
  if (isValidSuccess(module)) return true;
  if (module.phase === 'failed') return false;
  if (isRunning(module, failed) || module.hedge !== null) return true;
  return (module.phase === 'cancelled' ? module.past : executionsOf(module)).some(
    ({ fence, end }) =>
      (end === 'stopped' || end === 'succeeded') && certaintyOf(failed, fence) === 0,
  );
}

/** Counts distinct failed attempts. A history also lists failures that were none, such as a hedge's. */
function countFailures(...modules: readonly ModuleRecord[]): number {
  const fences = modules.flatMap((module) => {
    const failed = executionsOf(module).filter(({ end }) => end === 'failed');
    return failed.slice(Math.max(0, failed.length - module.failures)).map(({ fence }) => fence);
  });
  return Math.max(new Set(fences).size, ...modules.map(({ failures }) => failures));
}

/** Whether the failed attempts of both sides together leave none, although each side had some left. */
export function isExhausted(module: ModuleRecord, theirs: ModuleRecord): boolean {
  if (theirs.outcome?.ok !== false || outlives(module, theirs) || outlives(theirs, module))
    return false;
  return countFailures(module, theirs) >= specOf(module).retry.attempts;
}

/**
 * Updates an unfinished module with the other cell's attempts.
 * @param mayContinue Whether an execution that is running there has the right inputs.
 */
export function takeAttempts(
  state: CellState,
  module: ModuleRecord,
  theirs: ModuleRecord,
  mayContinue: boolean,
  events: CellEvent[],
): void {
  if (theirs.fence === 0 && theirs.failures === 0) return;
  // A later merge may find the attempts used up, and then needs the last failure.
  if (module.outcome === null && theirs.outcome?.ok === false && !isFinal(theirs.phase))
    setOutcome(state, module, theirs.outcome, 0);
  const writable = editModule(state, module);
  const failures = countFailures(module, theirs);
  writable.failures = Math.min(failures, specOf(module).retry.attempts - 1);
  if (isInProgress(module) && module.hedge === null && !isRunning(module, theirs)) {
    dropClaim(state, module, module.fence, true);
    Object.assign(writable, { countedFence: module.fence, notBefore: 0 });
    requeueClaim(state, module, '', events);
  }
  if (module.phase === 'ready' && isPostponed(theirs))
    writable.notBefore = Math.max(module.notBefore, theirs.notBefore);
  const { fence, nodeId, startedAt, attempt, workerClaim } = theirs;
  if (!mayContinue || !isRunning(theirs, module) || fence <= module.staleFence) return;
  if (module.session !== 0 || (isInProgress(module) && module.fence > fence)) return;
  if (isInProgress(module)) keepPast(state, module, module.fence, 'stopped');
  Object.assign(writable, { fence, nodeId, startedAt, attempt, workerClaim });
  if (module.countedFence === fence) writable.countedFence = 0;
  writable.past = module.past.filter((one) => one.fence !== fence);
  undoLoss(state, module);
  reserveForNode(state, module);
  events.push(moduleEvent(state, module));
}

/** Adds the other cell's executions to a module's history, and the ends that only it has seen. */
export function mergeHistory(state: CellState, module: ModuleRecord, theirs: ModuleRecord): void {
  if (
    isDropped(module, theirs.acceptedFence || theirs.fence) &&
    !mutant(state.hooks, 'dropped-execution-revived')
  )
    return;
  keepHistory(state, module, theirs);
  if (module.past.length === 0) return;
  const ended = executionsOf({ ...theirs, finishedAt: theirs.finishedAt || state.now });
  editModule(state, module).past = module.past.map((ours) => {
    const one = ended.find(({ fence }) => fence === ours.fence);
    if (one === undefined || one.end === 'running' || ours.end === 'failed') return ours;
    if (certainty[one.end] <= certainty[ours.end] && one.end !== 'failed') return ours;
    const log = theirs.executions.find(({ fence }) => fence === ours.fence);
    if (log !== undefined) keepExecution(state, module, log);
    return { ...one, end: one.end };
  });
}
