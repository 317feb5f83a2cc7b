/**
 * Merges one run into a cell at level 5. The rules in this directory never change, because logs of
 * released levels must replay to the same state. Lower levels use `legacy-runs.ts`.
 */
import { cancelledFor } from '../../state/accessors.ts';
import { forgetResultsOf } from '../../rules/reuse/cache.ts';
import { reserveForNode, wasRunning } from '../../rules/partitions/carried-claims.ts';
import { raiseFences } from '../fences.ts';
import { keepPinsOf, mergePins } from './images.ts';
import { cancelRun, maybeEndRun, moduleEvent } from '../../rules/finish.ts';
import { notifyRunEnded } from '../../../../features/notifications/core/causes.ts';
import { producersOf } from '../../state/foreach.ts';
import { lastTurn } from '../../state/scheduling/groups.ts';
import { setOrigins } from '../../state/lineage/lineage.ts';
import type { Origin } from '../../state/lineage/lineage-state.ts';
import { editModule, editRun } from '../../state/mutate.ts';
import { topologicalOrder } from '../../spec/needs.ts';
import { mergeRunPauses } from './pauses.ts';
import { answeredRun, rememberRunOf } from '../../state/requests/requests.ts';
import { insertRun } from '../../snapshot/restore.ts';
import { dropRecord } from '../../rules/retention.ts';
import { dropSource } from '../../state/finished/stored-specs.ts';
import { isFinal, isRunFinal, type CellState, type RunRecord } from '../../state/state.ts';
import { isCancelledAsDuplicate, isPreferred, lostTo } from './duplicate-runs.ts';
import type { CellEvent } from '../../spec/types.ts';
import {
  failIfValuesDropped,
  pairs,
  sameResults,
  noteModuleRanTwice,
  takeResults,
} from './shared-run.ts';
import { passOnCancel, settleDuplicates } from './duplicates.ts';
import { cancelOvertaken, placeInGroup } from './group-order.ts';
import {
  isOutdated,
  keepHistory,
  keepResult,
  resultOf,
} from '../../rules/partitions/foreign-results.ts';
import { ancestorsOf } from '../../waits/status.ts';
import { failIfOverruled, overrules } from './waits.ts';
import { weightOf } from '../../retention/load.ts';

/**
 * Adds a run that this cell does not have.
 * @param cancelled The reason, if this cell had cancelled the run.
 */
export function importLevel5Run(
  state: CellState,
  homes: readonly Origin[],
  run: RunRecord,
  events: CellEvent[],
  cancelled?: string,
): void {
  const answered = answeredRun(state, run.requestKey);
  const mayHaveDuplicates = state.requests.has(run.requestKey);
  setOrigins(state, run.number, homes);
  editRun(state, run).turn = isRunFinal(run.phase) ? 0 : lastTurn(state, run);
  insertRun(state, run);
  raiseFences(state, run);
  if (answered === undefined || isCancelledAsDuplicate(state, answered)) rememberRunOf(state, run);
  if (!isRunFinal(run.phase)) announceLiveRun(state, run, events);
  if (cancelled !== undefined && cancelledFor(run) === undefined)
    cancelRun(state, run, cancelled, events);
  if (mayHaveDuplicates) settleDuplicates(state, run, events);
  cancelOvertaken(state, run, events);
  placeInGroup(state, run, events);
  maybeEndRun(state, run, events);
  events.push({ type: 'runAdopted', run: run.number });
}

/**
 * Emits the events that announce an imported run to the planner, and reserves its running modules
 * for the nodes that are running them.
 */
export function announceLiveRun(state: CellState, run: RunRecord, events: CellEvent[]): void {
  for (const module of run.modules) if (wasRunning(module)) reserveForNode(state, module);
  events.push({ type: 'runSubmitted', run: run.number, runId: run.runId, at: state.now });
  for (const module of run.modules)
    if (!isFinal(module.phase) && module.waitingOn === 0) events.push(moduleEvent(state, module));
}

/**
 * Merges two records of the same run.
 * @param other The other cell's record, which is not part of the state.
 */
export function mergeLevel5Run(
  state: CellState,
  homes: readonly Origin[],
  own: RunRecord,
  other: RunRecord,
  events: CellEvent[],
): void {
  Object.assign(other, { runId: own.runId, shortId: own.shortId });
  if (owesCleanUp(state, own, other)) {
    dropRecord(state, own);
    return importLevel5Run(state, homes, other, events, own.reason);
  }
  if (homes.length > 1) setOrigins(state, own.number, homes);
  raiseFences(state, other);
  passOnCancel(state, own, other, events);
  const hadSucceeded = own.phase === 'succeeded';
  const run = other.phase === 'succeeded' && !hadSucceeded && !overrules(own, other) ? other : own;
  if (run === other) replace(state, own, other, events);
  else combine(state, own, other, events);
  if (run.phase === 'succeeded' && !hadSucceeded) settleDuplicates(state, run, events);
  cancelOvertaken(state, run, events);
  events.push({ type: 'runAdopted', run: run.number });
}

/**
 * Whether the run was cancelled in this cell before it started, but did start in the other cell.
 * Its clean-up modules must then still run.
 */
function owesCleanUp(state: CellState, own: RunRecord, other: RunRecord): boolean {
  if (own.phase !== 'cancelled' || own.startedAt !== 0 || isCancelledAsDuplicate(state, own))
    return false;
  return other.flow !== null && other.startedAt !== 0;
}

/**
 * Replaces the local record with the other cell's, in which the run succeeded. The run keeps its id
 * and number.
 */
function replace(state: CellState, own: RunRecord, other: RunRecord, events: CellEvent[]): void {
  const before = own.modules.map(({ phase }) => phase);
  if (!isRunFinal(own.phase)) {
    const ending: CellEvent[] = [];
    // The run has succeeded, so a failure that it was cleaning up after must not be notified.
    if (own.flow !== null) own.flow.ending = null;
    cancelRun(state, own, '', ending, false);
    notifyRunEnded(state, other);
    for (const event of ending)
      if (event.type === 'runFinal') events.push({ ...event, phase: other.phase });
      else if (event.type === 'claimEnded') events.push({ ...event, why: 'superseded' });
      else if (event.type === 'runTurn') events.push(event);
  }
  forgetResultsOf(state, own);
  dropSource(state, own);
  state.finished.delete(own.number);
  state.finishedModules -= own.modules.length;
  state.finishedBytes -= weightOf(own, 'bytes');
  Object.assign(other, { number: own.number, rerunOf: own.rerunOf, rerunOfId: own.rerunOfId });
  insertRun(state, other);
  keepResults(state, other, own, []);
  // If the other cell's record changes a module's final phase, raise the module's generation. A
  // final phase never changes within one generation.
  for (const module of other.modules) {
    const { template, item } = module;
    const { first = 0, count = 0 } = own.expansions.get(template) ?? {};
    const ours = item >= count ? undefined : own.modules[item === -1 ? template : first + item];
    const phase = before[ours?.index ?? -1];
    if (phase === undefined || !isFinal(phase) || phase === module.phase) continue;
    const generation = Math.max(module.generation, ours!.generation + 1);
    editRun(state, other).remade += generation - module.generation;
    editModule(state, module).generation = generation;
  }
}

/**
 * Keeps this cell's record of a run, and applies the results, pauses and any cancellation from the
 * other cell's record.
 */
function combine(state: CellState, own: RunRecord, other: RunRecord, events: CellEvent[]): void {
  if (own.startedAt === 0 && other.startedAt !== 0) {
    const writable = editRun(state, own);
    writable.startedAt = other.startedAt;
    if (own.phase === 'queued') writable.phase = 'running';
  }
  failIfOverruled(state, own, other, events);
  mergePins(state, own, other, events);
  if (!isRunFinal(own.phase)) takeResults(state, own, other, events);
  const gaveWay = isCancelledAsDuplicate(state, other);
  const continues = gaveWay && (isPreferred(state, own) || lostTo(state, other, own));
  const reason = continues ? undefined : cancelledFor(other);
  // If both sides cancelled the run, cancel it only once. A second cancel would stop its clean-up
  // modules.
  if (reason !== undefined && !isRunFinal(own.phase) && cancelledFor(own) === undefined) {
    cancelRun(state, own, reason, events, !(gaveWay && isRunFinal(other.phase)));
    if (!isRunFinal(own.phase)) takeResults(state, own, other, events);
  }
  if (!isRunFinal(own.phase)) mergeRunPauses(state, own, other, events);
  keepResults(state, own, other, events);
  if (other.summary) failIfValuesDropped(state, own, events);
  maybeEndRun(state, own, events);
}

/**
 * Copies the successful results that only `other` has into `own`, along with the execution history
 * from `other`.
 */
function keepResults(
  state: CellState,
  own: RunRecord,
  other: RunRecord,
  events: CellEvent[],
): void {
  const { modules } = own.spec;
  const same = new Uint8Array(modules.length);
  for (const template of topologicalOrder(modules)) {
    const { needs, wait } = modules[template]!;
    const inputs = wait === undefined ? needs : [...ancestorsOf(own.modules[template]!)];
    const sameInputs = inputs.every((need) => same[need] === 1);
    for (const theirs of new Set([...producersOf(other, template), other.modules[template]!])) {
      const result = resultOf(theirs, sameInputs && !isOutdated(theirs));
      const changed = result === undefined ? undefined : keepResult(state, own, result);
      if (changed !== undefined) keepPinsOf(state, changed, other);
      if (changed !== undefined && !own.summary) events.push(moduleEvent(state, changed));
    }
    for (const [module, theirs] of pairs(own, other, template)) {
      noteModuleRanTwice(state, module, theirs);
      if (isFinal(module.phase) || theirs.phase === 'succeeded') keepHistory(state, module, theirs);
    }
    same[template] = sameResults(state, own, other, template) ? 1 : 0;
  }
  for (const result of other.deferred?.values() ?? [])
    keepResult(state, own, { ...result, sameInputs: false });
}
