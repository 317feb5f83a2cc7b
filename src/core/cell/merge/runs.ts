/**
 * Merges one run of another cell into this cell. Of two records of a run, one becomes the base, and
 * the other is folded into it. See src/core/cell/merge/DESIGN.md.
 */
import { mutant } from '../../lib/mutants.ts';
import { notifyRunEnded } from '../../../features/notifications/core/causes.ts';
import { forgetResultsOf } from '../rules/reuse/cache.ts';
import { reserveForNode, wasRunning } from '../rules/partitions/carried-claims.ts';
import { cancelRun } from '../rules/endings/stop-run.ts';
import { maybeEndRun } from '../rules/endings/end-run.ts';
import { moduleEvent } from '../rules/endings/close-module.ts';
import { completeLists } from '../rules/partitions/foreign-results.ts';
import { raiseGeneration, reopenRun, supersedeClaims } from '../rules/reopen.ts';
import { unlistFinished } from '../rules/retention.ts';
import { insertRun } from '../snapshot/restore.ts';
import { REASON_LENGTH_MAX } from '../spec/limits.ts';
import { sentence } from '../spec/sentences.ts';
import type { CellEvent, RunSpec, RunPhase } from '../spec/types.ts';
import { cancelledFor, isRejected, moduleName } from '../state/accessors.ts';
import { isFault } from '../state/conditions.ts';
import { lastTurn } from '../state/scheduling/groups.ts';
import type { Origin } from '../state/lineage/lineage-state.ts';
import { setOrigins } from '../state/lineage/lineage.ts';
import { clip, editRun } from '../state/mutate.ts';
import { isFinal, type CellState, type RunRecord } from '../state/state.ts';
import { runsOfKey } from '../state/requests/duplicates.ts';
import { awaitsCancelledRun } from '../state/requests/facts.ts';
import { keepSource } from '../state/finished/stored-specs.ts';
import { recordResult } from '../../../features/triggers/core/occasions/results.ts';
import { waitsOf } from '../waits/status.ts';
import { settleRequest } from '../rules/requests/duplicates.ts';
import { isComplete, type Fate } from './fate.ts';
import { raiseFences } from './fences.ts';
import { cancelOvertaken, placeInGroup } from '../rules/requests/group-order.ts';
import { mergePins } from './images.ts';
import { counterpart } from './pairs.ts';
import { keepReplacements } from './replaced-results.ts';
import { stopIfRerun } from '../rules/requests/reruns.ts';
import { failIfValuesDropped, keepResults, takeResults } from './shared-run.ts';

/** Adds a run that this cell does not have. */
export function importRun(
  state: CellState,
  homes: readonly Origin[],
  run: RunRecord,
  events: CellEvent[],
): void {
  // The planner must look again at a duplicate that has been waiting for this record.
  if (runsOfKey(state, run.requestKey).some((other) => awaitsCancelledRun(state, other)))
    events.push({ type: 'rivals', at: state.now });
  setOrigins(state, run.number, homes);
  editRun(state, run).turn = run.summary ? 0 : lastTurn(state, run);
  insertRun(state, run);
  raiseFences(state, run);
  settle(state, run, true, events);
}

/** Takes back the cancel of a run that never started. */
export function reopenCancelled(
  state: CellState,
  run: RunRecord,
  spec: RunSpec,
  events: CellEvent[],
): void {
  editRun(state, run).cancelCode = '';
  reopenRun(state, run, spec, new Set(), events);
  settle(state, run, true, events);
}

/** @param isNew Whether the planner and the run's concurrency group do not know this record yet. */
function settle(state: CellState, run: RunRecord, isNew: boolean, events: CellEvent[]): void {
  if (isNew && !run.summary) {
    events.push({ type: 'runSubmitted', run: run.number, runId: run.runId, at: state.now });
    for (const module of run.modules) {
      if (wasRunning(module)) reserveForNode(state, module);
      if (!isFinal(module.phase) && module.waitingOn === 0) events.push(moduleEvent(state, module));
    }
  }
  settleRequest(state, run, events);
  cancelOvertaken(state, run, events);
  if (isNew) placeInGroup(state, run, events);
  maybeEndRun(state, run, events);
  events.push({ type: 'runAdopted', run: run.number });
}

/** Merges this cell's record of a run with another cell's, as `fateOf` has decided. */
export function mergeRun(
  state: CellState,
  homes: readonly Origin[],
  own: RunRecord,
  fate: Fate,
  events: CellEvent[],
): void {
  const { base: run, spec, cancel, overruled, spared } = fate;
  const isReplaced = run !== own;
  const isNew = isReplaced || own.summary;
  const other = isReplaced ? detached(own) : fate.other;
  const wasComplete = [run, other].some((one) => isComplete(one, spec));
  const hasFailed = [run, other].some((one) => one.hasFailed || one.phase === 'failed');
  const phases = [run.phase, other.phase];
  state.merging = mutant(state.hooks, 'interim-ending-notified') ? null : run;
  const startedAt = run.startedAt || other.startedAt;
  Object.assign(editRun(state, run), { hasFailed, spared, startedAt });
  if (other.streams) editRun(state, run).streams = true;
  if (run.phase === 'queued' && startedAt !== 0) editRun(state, run).phase = 'running';
  if (homes.length > 1) setOrigins(state, own.number, homes);
  raiseFences(state, isReplaced ? run : other);
  if (isReplaced) replaceRecord(state, own, run, events);
  if (fate.reopened !== undefined) reopenRun(state, run, spec, fate.reopened, events);
  mergePins(state, run, other, events);
  takeResults(state, run, other, overruled, events);
  // A second cancel would stop the cleanup.
  if (cancel !== undefined && !run.summary && cancelledFor(run) === undefined) {
    cancelRun(state, run, cancel.reason, events, cancel.cleansUp, cancel.code);
    takeResults(state, run, other, overruled, events);
  }
  keepResults(state, run, other, spec, events);
  keepReplacements(state, run, other);
  failIfValuesDropped(state, run, events);
  maybeEndRun(state, run, events);
  stopIfRerun(state, run, events);
  if (run.phase !== 'succeeded') correctEnding(state, fate, wasComplete);
  state.merging = null;
  announceEnding(state, run, phases, events);
  // A third side may overrule the failure, and the run then needs its spec.
  if (run.phase === 'failed' && run.source === null && fate.hasFullSpec)
    keepSource(state, run, spec);
  if (isReplaced) keepGenerations(state, run, other);
  settle(state, run, isNew, events);
}

/**
 * Reports only the ending that the merge has arrived at. On the way, the run may have ended
 * differently, or ended and been reopened.
 * @param known The phases of the two records, which their cells have already reported.
 */
function announceEnding(
  state: CellState,
  run: RunRecord,
  known: readonly RunPhase[],
  events: CellEvent[],
): void {
  const { number, phase, summary } = run;
  if (!known.includes(phase) && mutant(state.hooks, 'corrected-ending-unreported')) return;
  let hasEnded = false;
  for (let at = events.length - 1; at >= 0; at--) {
    const event = events[at]!;
    if (event.type !== 'runFinal' || event.run !== number) continue;
    if (summary && !hasEnded) events[at] = { ...event, phase };
    else events.splice(at, 1);
    hasEnded = true;
  }
  if (summary) recordResult(state, run);
  if (summary && (hasEnded || !known.includes(phase))) notifyRunEnded(state, run);
}

/** Returns a copy of a record without its claims, as another cell would receive it. */
function detached(record: RunRecord): RunRecord {
  const run = { ...record, expansions: new Map(record.expansions) };
  run.modules = record.modules.map((module) => ({ ...module, run, session: 0, hedge: null }));
  return run;
}

/** Puts the other cell's record in the place of this cell's. The run keeps its ID and number. */
function replaceRecord(
  state: CellState,
  own: RunRecord,
  run: RunRecord,
  events: CellEvent[],
): void {
  const { number, runId, shortId, rerunOf, rerunOfId } = own;
  Object.assign(run, { number, runId, shortId, rerunOf, rerunOfId });
  if (!own.summary) {
    for (const module of own.modules) supersedeClaims(state, module, events);
    // A failure that the discarded record was cleaning up after must not be notified.
    if (own.flow !== null) own.flow.ending = null;
    const ending: CellEvent[] = [];
    cancelRun(state, own, '', ending, false);
    events.push(...ending.filter(({ type }) => type === 'runTurn'));
    if (run.summary)
      events.push({ type: 'runFinal', run: number, runId, phase: run.phase, at: state.now });
  }
  forgetResultsOf(state, own);
  unlistFinished(state, own);
  state.held.delete(number);
  editRun(state, run).turn = run.summary || !run.spec.concurrency ? 0 : lastTurn(state, run) + 1;
  insertRun(state, run);
}

/** Generations never decrease, and a final phase never changes within one. */
function keepGenerations(state: CellState, run: RunRecord, before: RunRecord): void {
  for (const module of run.modules) {
    const { first = 0, count = 0 } = before.expansions.get(module.template) ?? {};
    if (module.item >= count) continue;
    const { phase, generation } =
      counterpart(module, before) ?? before.modules[first + module.item]!;
    raiseGeneration(state, module, generation + Number(isFinal(phase) && phase !== module.phase));
  }
}

/** A run that has ended is, in this order: rejected, succeeded, cancelled or failed. */
function correctEnding(state: CellState, { base, spec, cancel }: Fate, wasComplete: boolean): void {
  if (mutant(state.hooks, 'first-ending-kept')) return;
  const run = editRun(state, base);
  const rejected = waitsOf(run).find((module) => isRejected(module) && isFault(module));
  if (run.summary) completeLists(state, run);
  if (rejected !== undefined) {
    if (cancelledFor(run) === undefined) return;
    const reason = sentence('failedWithCode', {
      module: moduleName(rejected),
      code: 'MODULE_REJECTED',
    });
    Object.assign(run.flow?.ending ?? run, {
      phase: 'failed',
      reason: clip(reason, REASON_LENGTH_MAX),
    });
  } else if (run.summary && !wasComplete && isComplete(run, spec))
    Object.assign(run, { phase: 'succeeded', reason: '', cancelCode: '' });
  else if (run.phase === 'failed' && cancel !== undefined && run.cancelCode === '')
    Object.assign(run, { phase: 'cancelled', reason: cancel.reason, cancelCode: cancel.code });
}
