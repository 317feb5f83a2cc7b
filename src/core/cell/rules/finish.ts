/**
 * How modules and runs end: success frees children, failure skips descendants, the last end makes the run final. In a run
 * with conditions every end counts, and `conditions.ts` says what follows.
 */
import { PAUSE_KEY } from '../../../records/tables.ts';
import { assert } from '../../lib/assert.ts';
import { mutant } from '../../lib/mutants.ts';
import {
  FINISHED_MODULES_MAX,
  LIVE_MODULES_MAX,
  REASON_LENGTH_MAX,
  UNDER_ALL,
} from '../spec/limits.ts';
import {
  CANCELLED,
  countingNeeds,
  countUnmet,
  hasFault,
  isDone,
  isFault,
  judge,
  standingOf,
  SUCCESS,
} from '../state/conditions.ts';
import { clip, dropClaim, editModule, editRun, setOutcome, setPhase } from '../state/mutate.ts';
import { liveFences, moduleName, specOf } from '../state/accessors.ts';
import { appendItems, countItems, expansionOf, itemsOf } from '../state/foreach.ts';
import { leaveGroup, waitsForTurn } from '../state/groups.ts';
import { recordDeferred } from './foreign-results.ts';
import { ownFailure } from './outcome.ts';
import { titleInLog } from '../state/item-names.ts';
import {
  isFinal,
  isRunFinal,
  phaseOrdinal,
  type CellState,
  type Ending,
  type Expansion,
  type Flow,
  type ModuleRecord,
  type RunRecord,
  type Waves,
} from '../state/state.ts';
import { summarise } from './summary.ts';
import { deleteRows } from '../tables/table.ts';
import type { CellEvent, ModulePhase, Outcome, RunPhase } from '../spec/types.ts';
import { sentence } from '../spec/sentences.ts';
import { nextWave, restPhase } from '../state/waves.ts';

export function moduleEvent(state: CellState, module: ModuleRecord): CellEvent {
  return {
    type: 'module',
    run: module.run.number,
    runId: module.run.runId,
    module: module.index,
    phase: module.phase,
    fence:
      isFinal(module.phase) && module.acceptedFence !== 0 ? module.acceptedFence : module.fence,
    session: module.session,
    attempt: module.attempt,
    at: state.now,
    note: module.note,
  };
}

/** Any open phase → final. The caller has dropped the claim. */
export function endModule(
  state: CellState,
  module: ModuleRecord,
  phase: ModulePhase,
  note: string,
  events: CellEvent[],
): void {
  closeModule(state, module, phase, note, events);
  if (module.item !== -1) return itemEnded(state, module, events);
  if (phase === 'succeeded' || module.run.flow !== null) releaseChildren(state, module, events);
  else if (phase === 'failed') skipDescendants(state, module, events);
  else return;
  cancelTogether(state, module, events);
  releaseWaves(state, module.run, events);
}

/** What follows from the end of a module that ended as it began. */
export function releaseBehind(state: CellState, module: ModuleRecord, events: CellEvent[]): void {
  releaseChildren(state, module, events);
  releaseWaves(state, module.run, events);
}

/** The end of one module, without what follows from it. */
function closeModule(
  state: CellState,
  module: ModuleRecord,
  phase: ModulePhase,
  note: string,
  events: CellEvent[],
): void {
  assert(isFinal(phase) && !isFinal(module.phase), 'a module ends once');
  assert(module.session === 0, 'a final module has no live claim');
  setPhase(state, module, phase, note);
  const writable = editModule(state, module);
  writable.finishedAt = state.now;
  writable.notBefore = 0;
  if (module.earlier.length > 0) writable.earlier = [];
  if (phase !== 'failed') writable.checkpoint = null;
  events.push(moduleEvent(state, module));
  if (module.item !== -1) return;
  const { waves, flow } = module.run;
  if (waves !== null) waves.open[waves.of[module.index]!]!--;
  if (flow !== null) flow.standings[module.index] = standingOf(module, flow);
}

/** More than one begins when all lists of a wave are empty. */
function releaseWaves(state: CellState, run: RunRecord, events: CellEvent[]): void {
  const { waves } = run;
  if (waves === null) return;
  while (nextWave(waves)) releaseWave(state, run, waves, events);
}

/** A wave begins: what it needs has succeeded, or it was skipped. */
function releaseWave(
  state: CellState,
  { modules }: RunRecord,
  { current, start, list }: Waves,
  events: CellEvent[],
): void {
  for (let at = start[current]!; at < (start[current + 1] ?? 0); at++) {
    const module = modules[list[at]!]!;
    if (module.phase === 'expanded') resumeItems(state, module, events);
    if (module.phase !== 'waiting') continue;
    assert(
      module.waitingOn === 0 || mutant(state.hooks, 'claim-before-needs'),
      'what a wave needs is in earlier ones',
    );
    if (begin(state, module, events)) releaseChildren(state, module, events);
  }
}

/** Children wait for their own needs only, unless the run has a barrier between its waves: then they begin with their wave. */
function releaseChildren(state: CellState, parent: ModuleRecord, events: CellEvent[]): void {
  const { childStart, childList, modules } = parent.run;
  const barrier = parent.run.waves !== null && !mutant(state.hooks, 'barrier-ignored');
  // One with an empty list ends as it begins, and so may the next one: a loop, since there may be many in a row.
  const ended = [parent.index];
  for (const at of ended) {
    for (let c = childStart[at]!; c < childStart[at + 1]!; c++) {
      const child = modules[childList[c]!]!;
      const writable = editModule(state, child);
      writable.waitingOn--;
      if (isOvertaken(child)) {
        stopAndSkip(state, child, events);
        ended.push(child.index);
      }
      if (child.phase === 'expanded') resumeItems(state, child, events);
      if (
        (child.waitingOn > 0 && !mutant(state.hooks, 'claim-before-needs')) ||
        child.phase !== 'waiting' ||
        barrier
      )
        continue;
      if (begin(state, child, events)) ended.push(child.index);
    }
  }
}

/** It had begun before what it needs was made again, which has failed now. */
function isOvertaken(module: ModuleRecord): boolean {
  const { run, phase, waitingOn } = module;
  return (
    run.flow !== null &&
    waitingOn === 0 &&
    phase !== 'waiting' &&
    !isFinal(phase) &&
    judge(module) === 'skip'
  );
}

function stopAndSkip(state: CellState, module: ModuleRecord, events: CellEvent[]): void {
  const [phase, note] = skippedAs(module);
  stopClaims(state, module, events);
  endItems(state, module, phase, note, events);
  closeModule(state, module, phase, note, events);
}

/** In which phase a module ends that is not to be executed, and why. */
function skippedAs(module: ModuleRecord): ['skipped' | 'cancelled', string] {
  const { run } = module;
  const { ending, standings } = run.flow!;
  if (ending !== null) return ['cancelled', endingNote(ending)];
  const spec = specOf(module);
  const { condition } = spec;
  const needs = countingNeeds(spec);
  const lacking = needs.find((at) => standings[at] !== SUCCESS);
  // In a part that was left out no condition counts, whatever it says.
  const isLeftOut =
    condition?.written !== undefined &&
    lacking !== undefined &&
    (condition.written === '' || needs.every((at) => run.modules[at]!.phase === 'skipped'));
  if (condition !== undefined && !isLeftOut)
    return [
      'skipped',
      sentence('conditionFalseWithText', { condition: condition.written ?? condition.text }),
    ];
  return ['skipped', dependencyNote(run.modules[lacking!]!)];
}

function dependencyNote(need: ModuleRecord): string {
  const { phase } = need;
  const module = moduleName(need);
  if (phase === 'failed') return sentence('dependencyFailed', { module });
  if (phase === 'succeeded') return sentence('dependencyRanAnyway', { module });
  return sentence('dependencyEnded', { module, phase });
}

/** The reason of a run that was cancelled without one. */
const NO_REASON = sentence('cancelled');

function endingNote({ phase, reason, cancelled }: Ending): string {
  if (phase === 'failed') return sentence('runFailed', { reason });
  return cancelled && reason === NO_REASON
    ? sentence('runCancelled')
    : sentence('runCancelledFor', { reason });
}

/**
 * All that it waits for is there: it is ready, or what it goes over is known now; or it is skipped, or its condition has to
 * be evaluated first. @returns whether it ended at once.
 */
export function begin(
  state: CellState,
  module: ModuleRecord,
  events: CellEvent[],
  itemsUnder?: Uint8Array,
): boolean {
  const verdict = mutant(state.hooks, 'condition-ignored') ? 'run' : judge(module);
  if (verdict === 'skip') {
    closeModule(state, module, ...skippedAs(module), events);
    return true;
  }
  if (verdict === 'ask') {
    setPhase(state, module, 'waiting', sentence('conditionPending'));
    events.push(moduleEvent(state, module));
    return false;
  }
  if (specOf(module).foreach !== undefined) return expand(state, module, events, itemsUnder);
  setPhase(state, module, 'ready', '');
  events.push(moduleEvent(state, module));
  return false;
}

/** Those of a run that was just submitted, maybe once more, which wait for nothing and are not ready by it. */
export function expandFirst(state: CellState, run: RunRecord, events: CellEvent[]): void {
  for (let index = 0; index < run.spec.modules.length; index++) {
    const module = run.modules[index]!;
    // Of a run that is run again all may be there that a later wave needs.
    const later = run.waves !== null && run.waves.of[index]! > run.waves.current;
    if (module.phase !== 'waiting' || module.waitingOn > 0 || later) continue;
    if (begin(state, module, events)) releaseChildren(state, module, events);
  }
  releaseWaves(state, run, events);
  maybeEndRun(state, run, events);
}

/**
 * Its items become modules of the run. Too many of them, or a list that is none, is a failure of the module.
 * @param itemsUnder answers to its condition, when that reads what an item is. @returns whether it ended at once.
 */
function expand(
  state: CellState,
  template: ModuleRecord,
  events: CellEvent[],
  itemsUnder?: Uint8Array,
): boolean {
  // Only for a mutant: its list is not there yet.
  if (template.waitingOn > 0) return false;
  const { run } = template;
  const count = countItems(run, specOf(template).foreach!);
  const problem = typeof count !== 'number' ? count.problem : roomProblem(state, run, count);
  if (typeof count !== 'number' || problem !== '') {
    setOutcome(state, template, ownFailure('MODULE_FOREACH', problem), 0);
    closeModule(state, template, 'failed', problem, events);
    cancelTogether(state, template, events);
    if (run.flow !== null) return true;
    skipDescendants(state, template, events);
    return false;
  }
  const { first } = addItems(state, template, count, events);
  if (itemsUnder !== undefined) skipItems(state, template, itemsUnder, events);
  if (count > 0 && expansionOf(run.modules[first]!).open > 0) return false;
  setOutcome(state, template, gathered(state, template), 0);
  const note = sentence(count === 0 ? 'listEmpty' : 'conditionFalseForAll');
  closeModule(state, template, 'succeeded', note, events);
  return true;
}

function addItems(
  state: CellState,
  template: ModuleRecord,
  count: number,
  events: CellEvent[],
): Expansion {
  const { run } = template;
  editModule(state, template).startedAt = state.now;
  const expansion = appendItems(run, template, count);
  run.counts[phaseOrdinal.ready]! += count;
  state.liveModules += count;
  setPhase(state, template, 'expanded', '');
  events.push({
    type: 'expanded',
    run: run.number,
    runId: run.runId,
    module: template.index,
    first: expansion.first,
    count,
    at: state.now,
  });
  return expansion;
}

/**
 * It has the items that it had in another cell, where at least one was executed. They wait here for what it needs, as if that
 * were being made again.
 * @param skipped for each item, whether its condition was false.
 */
export function expandAs(
  state: CellState,
  template: ModuleRecord,
  skipped: readonly boolean[],
  events: CellEvent[],
): void {
  const { run } = template;
  const expansion = addItems(state, template, skipped.length, events);
  run.flow?.answers.set(template.index, UNDER_ALL);
  for (const item of itemsOf(run, expansion)) {
    if (skipped[item.item]) {
      closeModule(state, item, 'skipped', sentence('conditionFalse'), events);
      expansion.open--;
    } else if (restPhase(item) === 'waiting') {
      setPhase(state, item, 'waiting', '');
      events.push(moduleEvent(state, item));
    }
  }
}

/** Those for which the condition is false. */
function skipItems(
  state: CellState,
  template: ModuleRecord,
  itemsUnder: Uint8Array,
  events: CellEvent[],
): void {
  const { run, index } = template;
  const expansion = run.expansions.get(index)!;
  for (const item of itemsOf(run, expansion)) {
    run.flow!.answers.set(item.index, itemsUnder[item.item] ?? 0);
    if (judge(item) === 'run') continue;
    closeModule(state, item, ...skippedAs(item), events);
    expansion.open--;
  }
}

/** A run with more modules than are kept of all finished runs together would be gone as it ends. */
function roomProblem({ liveModules }: CellState, { modules }: RunRecord, count: number): string {
  if (liveModules + count > LIVE_MODULES_MAX)
    return sentence('listExceedsCell', { count, max: LIVE_MODULES_MAX });
  return modules.length + count > FINISHED_MODULES_MAX
    ? sentence('listExceedsRun', { count, max: FINISHED_MODULES_MAX })
    : '';
}

function gathered(state: CellState, { startedAt }: ModuleRecord): Outcome {
  return {
    ok: true,
    values: {},
    error: null,
    exitCode: null,
    tail: '',
    startedAt,
    durationMs: state.now - startedAt,
  };
}

/** The last one ends its module; with `fail-fast` the first that fails ends the others, too. */
function itemEnded(state: CellState, item: ModuleRecord, events: CellEvent[]): void {
  const { run, phase } = item;
  const expansion = expansionOf(item);
  const template = run.modules[item.template]!;
  editRun(state, run);
  expansion.open--;
  if (phase === 'failed') expansion.failed++;
  // Cancelled with its run.
  if (isFinal(template.phase)) return;
  if (
    isFault(item) &&
    specOf(item).foreach!.failFast &&
    !mutant(state.hooks, 'fail-fast-ignored')
  ) {
    const note = sentence('failFast', { module: titleInLog(state, item) });
    for (const other of itemsOf(run, expansion))
      if (!isFinal(other.phase)) cancelModule(state, other, note, events);
  }
  if (expansion.open > 0 || isFinal(template.phase)) return;
  if (expansion.failed === 0) {
    setOutcome(state, template, gathered(state, template), 0);
    return endModule(state, template, 'succeeded', '', events);
  }
  const failed = itemsOf(run, expansion).filter((other) => other.phase === 'failed');
  const first = failed.find(isFault) ?? failed[0]!;
  const message = failuresText(state, first, expansion.failed);
  setOutcome(state, template, ownFailure('MODULE_FOREACH', message), 0);
  endModule(state, template, 'failed', message, events);
}

/** Names the first of `count` failed modules with its error code, and counts the others. */
function failuresText(state: CellState, failed: ModuleRecord, count: number): string {
  const module = titleInLog(state, failed);
  const code = failed.outcome?.error?.code ?? '';
  const first =
    code === '' ? sentence('failed', { module }) : sentence('failedWithCode', { module, code });
  return count > 1 ? sentence('andMore', { first, count: count - 1 }) : first;
}

/**
 * What its list comes from was made again, or an earlier wave has ended once more. Its items go on, unless there are not as
 * many of them as before: then nobody knows which is which.
 */
function resumeItems(state: CellState, template: ModuleRecord, events: CellEvent[]): void {
  if (restPhase(template) === 'waiting') return;
  const { run } = template;
  const expansion = run.expansions.get(template.index)!;
  const count = countItems(run, specOf(template).foreach!);
  if (count !== expansion.count) {
    const before = expansion.count;
    const message =
      typeof count === 'number'
        ? sentence('listChanged', { before, count })
        : sentence('listBroken', { before, error: count.problem });
    return giveUpList(state, template, message, events);
  }
  for (const item of itemsOf(run, expansion)) {
    if (item.phase !== 'waiting') continue;
    setPhase(state, item, 'ready', '');
    events.push(moduleEvent(state, item));
  }
}

function giveUpList(
  state: CellState,
  template: ModuleRecord,
  message: string,
  events: CellEvent[],
): void {
  endItems(state, template, 'cancelled', message, events);
  setOutcome(state, template, ownFailure('MODULE_FOREACH', message), 0);
  closeModule(state, template, 'failed', message, events);
  cancelTogether(state, template, events);
  if (template.run.flow === null) skipDescendants(state, template, events);
  else releaseChildren(state, template, events);
}

/** Nobody knows which of its items is which. */
export function failList(
  state: CellState,
  template: ModuleRecord,
  message: string,
  events: CellEvent[],
): void {
  giveUpList(state, template, message, events);
  releaseWaves(state, template.run, events);
}

/** The open items of a module that ends without them. */
function endItems(
  state: CellState,
  template: ModuleRecord,
  phase: 'skipped' | 'cancelled',
  note: string,
  events: CellEvent[],
): void {
  const expansion = template.run.expansions.get(template.index);
  if (template.phase !== 'expanded' || expansion === undefined) return;
  for (const item of itemsOf(template.run, expansion)) {
    if (isFinal(item.phase)) continue;
    stopClaims(state, item, events);
    closeModule(state, item, phase, note, events);
    expansion.open--;
  }
}

/** Its claims end, and their executions are told to stop. */
function cancelModule(
  state: CellState,
  module: ModuleRecord,
  note: string,
  events: CellEvent[],
): void {
  stopClaims(state, module, events);
  endModule(state, module, 'cancelled', note, events);
}

/** Those that stand and fall with one that failed, but for those that clean up. */
function cancelTogether(state: CellState, failed: ModuleRecord, events: CellEvent[]): void {
  const { together } = specOf(failed);
  if (together === undefined || !isFault(failed) || mutant(state.hooks, 'fail-fast-ignored'))
    return;
  const note = sentence('failFast', { module: moduleName(failed) });
  for (const module of failed.run.modules) {
    if (module.item !== -1 || isFinal(module.phase)) continue;
    const { together: other, condition } = specOf(module);
    const isBound = other?.some((name) => together.includes(name)) === true;
    if (!isBound || ((condition?.under ?? 0) & CANCELLED) !== 0) continue;
    endItems(state, module, 'cancelled', note, events);
    stopClaims(state, module, events);
    // What has never begun needs no clean-up.
    const phase = module.fence === 0 && module.phase !== 'expanded' ? 'skipped' : 'cancelled';
    endModule(state, module, phase, note, events);
  }
}

function skipDescendants(state: CellState, failed: ModuleRecord, events: CellEvent[]): void {
  const { childStart, childList, modules } = failed.run;
  const stack = [failed.index];
  const note = sentence('dependencyFailed', { module: moduleName(failed) });
  for (let at = stack.pop(); at !== undefined; at = stack.pop()) {
    for (let c = childStart[at]!; c < childStart[at + 1]!; c++) {
      const child = modules[childList[c]!]!;
      if (isFinal(child.phase)) continue;
      // One that began before what it needs was lost and failed in its second generation is stopped like any other.
      stopClaims(state, child, events);
      endItems(state, child, 'skipped', note, events);
      closeModule(state, child, 'skipped', note, events);
      stack.push(child.index);
    }
  }
}

/** Makes the run final once nothing is left to be done. Call after each change that may have been the last one. */
export function maybeEndRun(state: CellState, run: RunRecord, events: CellEvent[]): void {
  if (isRunFinal(run.phase) || !isDone(run)) return;
  const ending = run.flow?.ending ?? null;
  if (ending !== null) return endRun(state, run, ending.phase, ending.reason, events);
  if (!hasFault(run)) return endRun(state, run, 'succeeded', '', events);
  // A module with `foreach` says no more than those of its items that failed.
  const all = run.modules.filter(
    (module) => isFault(module) && (run.expansions.get(module.index)?.failed ?? 0) === 0,
  );
  const [first] = all;
  assert(first !== undefined, 'a module failed, and not for one of its items');
  endRun(state, run, 'failed', failuresText(state, first, all.length), events);
}

function endRun(
  state: CellState,
  run: RunRecord,
  phase: RunPhase,
  reason: string,
  events: CellEvent[],
): void {
  const writable = editRun(state, run);
  writable.phase = phase;
  writable.finishedAt = state.now;
  writable.reason = clip(reason, REASON_LENGTH_MAX);
  Object.assign(writable, { paused: null, pauses: null, legacyKeyPrefix: '', turn: 0 });
  writable.waves = null;
  if (run.flow !== null) forgetFlow(run);
  run.unconfirmed.clear();
  const hasNewResults = run.deferred !== null && recordDeferred(state, run);
  summarise(state, run);
  state.liveModules -= run.modules.length;
  state.finishedModules += run.modules.length;
  state.finishedBytes += run.valuesBytes + run.tailsLength;
  state.finished.set(run.number, run);
  events.push({ type: 'runFinal', run: run.number, runId: run.runId, phase, at: state.now });
  if (hasNewResults) events.push({ type: 'runAdopted', run: run.number });
  leaveGroup(state, run, events);
}

/** From here on it is as any run that has ended, also for what is derived. */
function forgetFlow(run: RunRecord): void {
  (run as { flow: Flow | null }).flow = null;
  for (const module of run.modules)
    (module as { waitingOn: number }).waitingOn = countUnmet(module);
}

/**
 * Every open module becomes `cancelled` at this index, and nothing of the run is claimed afterwards; but for those whose
 * condition holds in a run that is cancelled. They end when somebody cancels it once more. A run that waits for its turn has
 * done nothing, and cleans up nothing.
 * @param cleansUp false ends the run at once, without its clean-up.
 */
export function cancelRun(
  state: CellState,
  run: RunRecord,
  reason: string,
  events: CellEvent[],
  cleansUp = true,
): void {
  const { flow } = run;
  const hasTurn = cleansUp && !waitsForTurn(state, run);
  const isFirst = flow !== null && flow.ending?.cancelled !== true && hasTurn;
  if (isFirst && !mutant(state.hooks, 'clean-up-cancelled')) {
    const { phase, reason: before } = flow.ending ?? { phase: 'cancelled', reason };
    const kept = before === '' ? NO_REASON : clip(before, REASON_LENGTH_MAX);
    return cleanUp(state, run, { phase, reason: kept, cancelled: true }, events);
  }
  const note = reason === '' ? sentence('runCancelled') : sentence('runCancelledFor', { reason });
  if (flow !== null) {
    const { phase, reason: before } = flow.ending ?? { phase: 'cancelled', reason };
    endOpen(state, run, hasTurn ? sentence('runCancelledAgain') : note, events);
    return endRun(state, run, phase, before === '' ? NO_REASON : before, events);
  }
  cancelModules(state, run, note, events);
  endRun(state, run, 'cancelled', reason === '' ? NO_REASON : reason, events);
}

/** The run cannot come to a good end any more, whatever its open modules do. @param reason begins with an error code. */
export function failRun(
  state: CellState,
  run: RunRecord,
  reason: string,
  events: CellEvent[],
): void {
  if (run.flow !== null) {
    const kept = clip(reason, REASON_LENGTH_MAX);
    return cleanUp(state, run, { phase: 'failed', reason: kept, cancelled: false }, events);
  }
  cancelModules(state, run, sentence('runFailed', { reason }), events);
  endRun(state, run, 'failed', reason, events);
}

/** The run ends as this says, after those whose condition holds all the same. */
function cleanUp(state: CellState, run: RunRecord, ending: Ending, events: CellEvent[]): void {
  run.flow!.ending = ending;
  const writable = editRun(state, run);
  // Else it would never clean up.
  if (run.paused !== null)
    events.push({ type: 'runPaused', run: run.number, runId: run.runId, on: false, at: state.now });
  writable.paused = null;
  if (run.pauses !== null) deleteRows(run.pauses, PAUSE_KEY);
  writable.phase = run.startedAt === 0 ? 'queued' : 'running';
  for (const module of run.modules) {
    // Those that still wait for others are judged when these have ended; items go with their module, or by themselves.
    if (isFinal(module.phase) || module.phase === 'waiting' || judge(module) !== 'skip') continue;
    if (module.item === -1) {
      stopAndSkip(state, module, events);
      releaseChildren(state, module, events);
    } else cancelModule(state, module, endingNote(ending), events);
  }
  for (const module of run.modules) {
    if (module.item !== -1 || module.phase !== 'waiting' || module.waitingOn > 0) continue;
    if (judge(module) !== 'skip') continue;
    closeModule(state, module, ...skippedAs(module), events);
    releaseChildren(state, module, events);
  }
  releaseWaves(state, run, events);
  maybeEndRun(state, run, events);
}

/** What is left of it ends, and nothing follows from that. */
function endOpen(state: CellState, run: RunRecord, note: string, events: CellEvent[]): void {
  for (const module of run.modules) {
    if (isFinal(module.phase)) continue;
    stopClaims(state, module, events);
    if (module.item !== -1) expansionOf(module).open--;
    closeModule(state, module, 'cancelled', note, events);
  }
}

function cancelModules(state: CellState, run: RunRecord, note: string, events: CellEvent[]): void {
  assert(!isRunFinal(run.phase), 'only a live run is cancelled');
  for (const module of run.modules) {
    if (!isFinal(module.phase)) cancelModule(state, module, note, events);
  }
}

function stopClaims(state: CellState, module: ModuleRecord, events: CellEvent[]): void {
  for (const fence of liveFences(module)) {
    const session = dropClaim(state, module, fence, false);
    events.push({
      type: 'claimEnded',
      run: module.run.number,
      module: module.index,
      fence,
      session,
      why: 'cancelled',
    });
  }
}
