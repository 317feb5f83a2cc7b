/**
 * Ends a module, and starts what has waited for it. A success unblocks the module's dependants, and
 * a failure skips them. In a run with conditions, any ending unblocks them, and `conditions.ts`
 * decides whether they run. A module can end as soon as it starts, for example with an empty list,
 * so these rules call each other. The steps that they share are in `endings/` and `lists/`.
 */
import { assert } from '../../lib/assert.ts';
import { mutant } from '../../lib/mutants.ts';
import { FOREACH_ITEMS_MAX } from '../spec/limits.ts';
import { CANCELLED, countUnmet, isFault, judge } from '../state/conditions.ts';
import { editModule, editRun, setOutcome, setPhase } from '../state/mutate.ts';
import { moduleName, specOf } from '../state/accessors.ts';
import { countItems, expansionOf, itemsOf, producersOf } from '../state/foreach.ts';
import { worksInRounds } from '../streams/receivers.ts';
import { blockedNote, blockedRows, skippedAs } from './endings/skip-notes.ts';
import { ownFailure } from './executions/outcome.ts';
import { titleInLog } from '../state/names/item-names.ts';
import {
  isFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
  type Waves,
} from '../state/state.ts';
import type { CellEvent, ModulePhase } from '../spec/types.ts';
import { sentence } from '../spec/sentences.ts';
import { awaitsCondition, nextWave, restPhase } from '../state/waves.ts';
import type { Note } from '../state/notes/note-codes.ts';
import { runsOnEveryNode } from '../spec/lists/foreach-spec.ts';
import { NODE_UNAVAILABLE } from '../state/lists/node-lists.ts';
import { matchingNodes } from './every-node/matching-nodes.ts';
import { noNodeRan, skippedNodesNote } from './every-node/summary.ts';
import { earlyNeeds } from '../spec/lists/independent-rows.ts';
import { dependentRows, earlyDependents } from '../state/lists/row-waits.ts';
import {
  moduleEvent,
  closeModule,
  stopAndSkip,
  endItems,
  skipDescendants,
  stopClaims,
} from './endings/close-module.ts';
import {
  addItems,
  skipItems,
  capacityProblem,
  gathered,
  isStartedEffect,
  mayEndList,
  stoppedItem,
  failuresText,
  holdRows,
} from './lists/items.ts';
import { maybeEndRun } from './endings/end-run.ts';

/**
 * Moves an unfinished module to a final phase, and updates its dependants. The caller must have
 * dropped the claim.
 */
export function endModule(
  state: CellState,
  module: ModuleRecord,
  phase: ModulePhase,
  note: Note,
  events: CellEvent[],
): void {
  closeModule(state, module, phase, note, events);
  if (module.item !== -1) {
    for (const row of dependentRows(module)) resumeRow(state, row, events);
    return itemEnded(state, module, events);
  }
  if (phase === 'succeeded' || module.run.flow !== null) releaseChildren(state, module, events);
  else if (phase === 'failed') skipDescendants(state, module, events);
  else return;
  cancelTogether(state, module, events);
  releaseWaves(state, module.run, events);
}

/**
 * Unblocks the dependants and later waves after `begin` has ended a module immediately, for example
 * by skipping it.
 */
export function releaseBehind(state: CellState, module: ModuleRecord, events: CellEvent[]): void {
  releaseChildren(state, module, events);
  releaseWaves(state, module.run, events);
}

/**
 * Starts the next wave if the current one has ended. This is a loop, because a wave that has only
 * empty `foreach` lists ends immediately.
 */
export function releaseWaves(state: CellState, run: RunRecord, events: CellEvent[]): void {
  const { waves } = run;
  if (waves === null) return;
  while (nextWave(waves)) releaseWave(state, run, waves, events);
}

/** Starts the waiting modules of the current wave. Their dependencies have all ended. */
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
      'the dependencies of a wave must be in earlier waves',
    );
    if (begin(state, module, events)) releaseChildren(state, module, events);
  }
}

/**
 * Starts the dependants of `parent` that have no other unfinished dependency. In a run with a wave
 * barrier they start with their wave instead.
 */
export function releaseChildren(state: CellState, parent: ModuleRecord, events: CellEvent[]): void {
  const { childStart, childList, modules } = parent.run;
  const barrier = parent.run.waves !== null && !mutant(state.hooks, 'barrier-ignored');
  // A module with an empty `foreach` list ends immediately, and so may its dependants. Such chains
  // can be long, so use a loop instead of recursion.
  const ended = [parent.index];
  for (const at of ended) {
    for (let c = childStart[at]!; c < childStart[at + 1]!; c++) {
      const child = modules[childList[c]!]!;
      updateWaitingOn(state, child, -1);
      // A round that has not begun gives way to the publisher's ordinary start.
      if (child.phase === 'ready' && child.waitingOn === 0 && worksInRounds(child))
        setPhase(state, child, 'waiting', '');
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

/** Counts a dependency that has ended (-1), or that has to run again (1). */
export function updateWaitingOn(state: CellState, module: ModuleRecord, by: 1 | -1): void {
  editModule(state, module).waitingOn += by;
  recountIfEarly(state, module);
}

/** What a stage with `earlyNeeds` waits for also depends on their expansion and on its condition. */
export function recountIfEarly(state: CellState, module: ModuleRecord): void {
  if (earlyNeeds(module.run.spec, module.index).length > 0)
    editModule(state, module).waitingOn = countUnmet(module);
}

/** Starts the stages that were waiting only for this one to expand. */
export function releaseEarly(state: CellState, stage: ModuleRecord, events: CellEvent[]): void {
  for (const child of earlyDependents(stage)) {
    recountIfEarly(state, child);
    if (child.phase === 'expanded') resumeItems(state, child, events);
    else if (child.phase === 'waiting' && child.waitingOn === 0 && begin(state, child, events))
      releaseChildren(state, child, events);
  }
}

/**
 * Whether a module that has already started must now be skipped, because a dependency ran again and
 * failed.
 */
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

/**
 * Starts a module whose dependencies have ended. The module becomes ready, expands its `foreach`,
 * is skipped, or waits for the leader to evaluate its condition.
 * @returns Whether the module ended immediately.
 */
export function begin(
  state: CellState,
  module: ModuleRecord,
  events: CellEvent[],
  itemsUnder?: Uint8Array,
): boolean {
  const verdict = mutant(state.hooks, 'condition-ignored') ? 'run' : judge(module);
  if (verdict === 'skip') {
    // The leader's decision may have made a stage wait for the end of the earlier ones.
    recountIfEarly(state, module);
    if (module.waitingOn > 0 && specOf(module).independentRows !== undefined) {
      setPhase(state, module, 'waiting', '');
      events.push(moduleEvent(state, module));
      return false;
    }
    closeModule(state, module, ...skippedAs(module), events);
    return true;
  }
  if (verdict === 'ask') {
    setPhase(state, module, 'waiting', sentence('conditionPending'));
    events.push(moduleEvent(state, module));
    return false;
  }
  if (specOf(module).foreach !== undefined) return expand(state, module, events, itemsUnder);
  // A `wait` module is never claimed. The leader opens its wait (`answers/advance.ts`).
  setPhase(state, module, specOf(module).wait === undefined ? 'ready' : 'waiting', '');
  events.push(moduleEvent(state, module));
  return false;
}

/**
 * Starts the first modules of a new run or rerun: those that are still `waiting` although they have
 * no unfinished dependencies.
 */
export function expandFirst(state: CellState, run: RunRecord, events: CellEvent[]): void {
  for (let index = 0; index < run.spec.modules.length; index++) {
    const module = run.modules[index]!;
    if (module.phase === 'expanded' && awaitsCondition(module))
      events.push(moduleEvent(state, module));
    else if (module.phase === 'expanded' && specOf(module).independentRows !== undefined)
      resumeItems(state, module, events);
    // In a rerun, all dependencies of a module in a later wave may already have finished. The
    // module must still wait for its wave.
    const later = run.waves !== null && run.waves.of[index]! > run.waves.current;
    if (module.phase !== 'waiting' || module.waitingOn > 0 || later) continue;
    if (begin(state, module, events)) releaseChildren(state, module, events);
  }
  releaseWaves(state, run, events);
  maybeEndRun(state, run, events);
}

/**
 * Adds the items of a `foreach` module to the run. The module fails if its list is invalid or too
 * long.
 * @param itemsUnder The result of the condition for each item, if the condition reads the item.
 * @returns Whether the module ended immediately.
 */
function expand(
  state: CellState,
  template: ModuleRecord,
  events: CellEvent[],
  itemsUnder?: Uint8Array,
): boolean {
  // The dependencies have not produced the list yet. This happens only with a test mutant
  // (`mutants.ts`).
  if (template.waitingOn > 0) return false;
  const { run } = template;
  const spec = specOf(template);
  const nodes = runsOnEveryNode(spec) ? matchingNodes(state, template.requirement) : undefined;
  const count =
    nodes?.length === 0
      ? { problem: sentence('noMatchingNode') }
      : (nodes?.length ?? countItems(run, spec, FOREACH_ITEMS_MAX));
  const problem = typeof count !== 'number' ? count.problem : capacityProblem(state, run, count);
  if (typeof count !== 'number' || problem !== '') {
    const code = nodes?.length === 0 ? NODE_UNAVAILABLE : 'MODULE_FOREACH';
    setOutcome(state, template, ownFailure(code, problem), 0);
    closeModule(state, template, 'failed', problem, events);
    cancelTogether(state, template, events);
    if (run.flow !== null) return true;
    skipDescendants(state, template, events);
    return false;
  }
  const expansion = addItems(state, template, count, events, nodes);
  if (itemsUnder !== undefined && nodes === undefined)
    skipItems(state, template, itemsUnder, events);
  const blocked = blockedRows(template);
  for (const [row, note] of blocked) {
    closeModule(state, row, 'skipped', note, events);
    expansionOf(row).open--;
  }
  if (earlyNeeds(run.spec, template.index).length > 0)
    for (const row of itemsOf(run, expansion))
      if (row.phase === 'ready' && row.waitingOn > 0) setPhase(state, row, 'waiting', '');
  if (!mayEndList(template)) {
    releaseEarly(state, template, events);
    return false;
  }
  setOutcome(state, template, gathered(state, template), 0);
  const note = blocked[0]?.[1] ?? sentence(count === 0 ? 'listEmpty' : 'conditionFalseForAll');
  closeModule(state, template, 'succeeded', note, events);
  return true;
}

/** Skips an independent row or makes it ready, unless it still waits for something. */
export function resumeRow(state: CellState, row: ModuleRecord, events: CellEvent[]): void {
  if (isFinal(row.phase) || restPhase(row) === 'waiting') return;
  // The whole stage is about to be skipped.
  if (judge(row.run.modules[row.template]!) === 'skip') return;
  const note = blockedNote(row);
  if (note !== undefined) {
    stopClaims(state, row, events);
    endModule(state, row, 'skipped', note, events);
  } else if (row.phase === 'waiting') {
    setPhase(state, row, 'ready', '');
    events.push(moduleEvent(state, row));
  }
}

/**
 * Handles the end of an item. The last item ends its `foreach` module. With `fail-fast`, the first
 * failure cancels the other items, except for effects that have started.
 */
function itemEnded(state: CellState, item: ModuleRecord, events: CellEvent[]): void {
  const { run, phase } = item;
  const expansion = expansionOf(item);
  const template = run.modules[item.template]!;
  editRun(state, run);
  expansion.open--;
  if (phase === 'failed') expansion.failed++;
  // The `foreach` module has already ended if its run was cancelled.
  if (isFinal(template.phase)) return;
  if (
    isFault(item) &&
    specOf(item).foreach!.failFast &&
    !mutant(state.hooks, 'fail-fast-ignored')
  ) {
    const note = sentence('failFast', { module: titleInLog(item) });
    for (const other of itemsOf(run, expansion))
      if (!isFinal(other.phase) && !isStartedEffect(state, other))
        cancelModule(state, other, note, events);
  }
  endListIfDone(state, template, events);
}

function endListIfDone(state: CellState, template: ModuleRecord, events: CellEvent[]): void {
  if (isFinal(template.phase) || !mayEndList(template)) return;
  const { run } = template;
  const expansion = run.expansions.get(template.index)!;
  const unreached = noNodeRan(run, expansion);
  if (unreached !== undefined) {
    setOutcome(state, template, ownFailure(NODE_UNAVAILABLE, unreached), 0);
    return endModule(state, template, 'failed', unreached, events);
  }
  const stopped = expansion.failed === 0 ? stoppedItem(state, template) : undefined;
  if (stopped !== undefined) return endModule(state, template, 'cancelled', stopped.note, events);
  if (expansion.failed === 0) {
    setOutcome(state, template, gathered(state, template), 0);
    return endModule(state, template, 'succeeded', skippedNodesNote(run, expansion), events);
  }
  const failed = itemsOf(run, expansion).filter((other) => other.phase === 'failed');
  const first = failed.find(isFault) ?? failed[0]!;
  const message = failuresText(first, expansion.failed);
  setOutcome(state, template, ownFailure('MODULE_FOREACH', message), 0);
  endModule(state, template, 'failed', message, events);
}

/**
 * Resumes the items of a `foreach` module after a dependency, or a module of an earlier wave, has
 * run again. The module fails if the length of its list changed, because old and new items can no
 * longer be matched.
 */
export function resumeItems(state: CellState, template: ModuleRecord, events: CellEvent[]): void {
  const isIndependent = specOf(template).independentRows !== undefined;
  if (isIndependent && isOvertaken(template)) {
    stopAndSkip(state, template, events);
    return releaseChildren(state, template, events);
  }
  if (awaitsCondition(template)) events.push(moduleEvent(state, template));
  const { run } = template;
  const expansion = run.expansions.get(template.index)!;
  if (restPhase(template) === 'waiting') {
    if (isIndependent) holdRows(state, itemsOf(run, expansion), events);
    return;
  }
  const count = expansion.nodes?.length ?? countItems(run, specOf(template), FOREACH_ITEMS_MAX);
  if (count !== expansion.count) {
    const before = expansion.count;
    const message =
      typeof count === 'number'
        ? sentence('listChanged', { before, count })
        : sentence('listBroken', { before, error: count.problem });
    return giveUpList(state, template, message, events);
  }
  if (isIndependent) {
    for (const row of itemsOf(run, expansion)) resumeRow(state, row, events);
    return endListIfDone(state, template, events);
  }
  for (const [row, note] of blockedRows(template)) {
    stopClaims(state, row, events);
    endModule(state, row, 'skipped', note, events);
  }
  for (const item of itemsOf(run, expansion)) {
    if (item.phase !== 'waiting') continue;
    setPhase(state, item, 'ready', '');
    events.push(moduleEvent(state, item));
  }
}

export function giveUpList(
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

/** Cancels a module and stops its executions. */
export function cancelModule(
  state: CellState,
  module: ModuleRecord,
  note: Note,
  events: CellEvent[],
): void {
  stopClaims(state, module, events);
  endModule(state, module, 'cancelled', note, events);
}

/**
 * Cancels the modules that share a fail-fast group (`together`) with a failed module, except for
 * clean-up modules and effects that have started.
 */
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
    const producers = producersOf(failed.run, module.index);
    if (producers.some((one) => isStartedEffect(state, one))) {
      for (const item of producers)
        if (!isFinal(item.phase) && !isStartedEffect(state, item))
          cancelModule(state, item, note, events);
      continue;
    }
    endItems(state, module, 'cancelled', note, events);
    stopClaims(state, module, events);
    // A module that never started is skipped rather than cancelled, because it needs no clean-up.
    const phase = module.fence === 0 && module.phase !== 'expanded' ? 'skipped' : 'cancelled';
    endModule(state, module, phase, note, events);
  }
}
