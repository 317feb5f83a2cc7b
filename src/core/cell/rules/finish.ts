/**
 * Ends modules and runs. A success unblocks the module's dependants, a failure skips them, and the
 * last module to end finishes the run. In a run with conditions, any ending unblocks the
 * dependants, and `conditions.ts` decides whether they run. The decisions on how a module or a run
 * ends are in `endings/`.
 */
import { PAUSE_KEY } from '../../../records/tables.ts';
import { assert } from '../../lib/assert.ts';
import { mutant } from '../../lib/mutants.ts';
import {
  FINISHED_MODULES_MAX,
  LIVE_MODULES_MAX,
  REASON_LENGTH_MAX,
  ALL_STATUSES_MASK,
  FOREACH_ITEMS_MAX,
} from '../spec/limits.ts';
import {
  CANCELLED,
  countUnmet,
  hasFault,
  isDone,
  isFault,
  judge,
  statusOfEnded,
} from '../state/conditions.ts';
import { clip, dropClaim, editModule, editRun, setOutcome, setPhase } from '../state/mutate.ts';
import { liveFences, moduleName, specOf } from '../state/accessors.ts';
import { pauseOfRun } from '../state/requests/facts.ts';
import { appendItems, countItems, expansionOf, itemsOf, producersOf } from '../state/foreach.ts';
import { leaveGroup, waitsForTurn } from '../state/scheduling/groups.ts';
import { notifyRunEnded } from '../../../features/notifications/core/causes.ts';
import { oweFinalStatus } from '../../../features/notifications/core/statuses.ts';
import { worksInRounds } from '../streams/receivers.ts';
import { claimEnded } from './executions/claim-ended.ts';
import { decideCleanUp } from './endings/clean-up.ts';
import { decideRunResult } from './endings/run-result.ts';
import {
  blockedNote,
  blockedRows,
  cancelNote,
  conditionFalse,
  endingNote,
  NO_REASON,
  skippedAs,
} from './endings/skip-notes.ts';
import { recordDeferred } from './partitions/foreign-results.ts';
import { ownFailure } from './executions/outcome.ts';
import { titleInLog } from '../state/names/item-names.ts';
import {
  isFinal,
  isRunFinal,
  phaseOrdinal,
  type CancelCode,
  type CellState,
  type Ending,
  type Expansion,
  type RunConditions,
  type ListedNode,
  type ModuleRecord,
  type RunRecord,
  type Waves,
} from '../state/state.ts';
import { summarise, valuesBytes } from './summary.ts';
import { deleteRows } from '../tables/table.ts';
import type { CellEvent, Decision, ModulePhase, Outcome, RunPhase } from '../spec/types.ts';
import { sentence } from '../spec/sentences.ts';
import { awaitsCondition, nextWave, restPhase } from '../state/waves.ts';
import { announceQueued, isOnHold, queuedBehind } from '../state/trigger-runs.ts';
import { recordResult } from '../../../features/triggers/core/occasions/results.ts';
import { withFailedFilesWarning } from '../state/failed-files/warning.ts';
import { withFailedValuesWarning } from '../state/failed-values/warning.ts';
import { coded, type Note } from '../state/notes/note-codes.ts';
import { runsOnEveryNode } from '../spec/lists/foreach-spec.ts';
import { NODE_UNAVAILABLE } from '../state/lists/node-lists.ts';
import { matchingNodes } from './every-node/matching-nodes.ts';
import { noNodeRan, skippedNodesNote, withLeftOutWarning } from './every-node/summary.ts';
import { weightOf } from '../retention/load.ts';
import { hasRowCondition } from '../spec/lists/rows.ts';
import { unindexLiveRun } from '../state/scheduling/live-runs.ts';
import { isDelayed } from '../waits/status.ts';
import { earlyNeeds, independentNeeds } from '../spec/lists/independent-rows.ts';
import { dependentRows, earlyDependents } from '../state/lists/row-waits.ts';
import { withMissingRows } from './endings/missing-rows.ts';
import { recordRepair } from '../state/requests/repairs.ts';
import { forgetStartedJobs } from '../state/requests/started-jobs.ts';
import { supports } from '../spec/level.ts';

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

/** Moves one module to a final phase, without updating its dependants. */
function closeModule(
  state: CellState,
  module: ModuleRecord,
  phase: ModulePhase,
  note: Note,
  events: CellEvent[],
): void {
  assert(isFinal(phase) && !isFinal(module.phase), 'a module must end exactly once');
  assert(module.session === 0, 'a final module must not have a live claim');
  const warned = withFailedValuesWarning(state.level, module, phase, coded(note));
  const whole = withFailedFilesWarning(module, phase, warned);
  const noted = phase === 'succeeded' ? withMissingRows(module, whole) : whole;
  setPhase(state, module, phase, withLeftOutWarning(module, noted));
  const writable = editModule(state, module);
  writable.finishedAt = state.now;
  writable.notBefore = 0;
  if (module.earlier.length > 0) writable.earlier = [];
  const mayContinue = phase === 'failed' || phase === 'cancelled';
  if (!mayContinue) writable.checkpoint = null;
  if (phase !== 'succeeded') dropKeptEvent(state, module);
  events.push(moduleEvent(state, module));
  if (module.item !== -1) return;
  const { waves, flow } = module.run;
  if (waves !== null) waves.open[waves.of[module.index]!]!--;
  if (flow !== null) flow.statuses[module.index] = statusOfEnded(module, flow);
}

/** Drops an event that was kept for a `wait` module, which has now ended without it. */
export function dropKeptEvent(state: CellState, module: ModuleRecord): void {
  if (module.outcome?.ok !== true || specOf(module).wait === undefined) return;
  editRun(state, module.run).valuesBytes -= valuesBytes(module.outcome);
  editModule(state, module).outcome = null;
}

/**
 * Starts the next wave if the current one has ended. This is a loop, because a wave that has only
 * empty `foreach` lists ends immediately.
 */
function releaseWaves(state: CellState, run: RunRecord, events: CellEvent[]): void {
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
function releaseChildren(state: CellState, parent: ModuleRecord, events: CellEvent[]): void {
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
function recountIfEarly(state: CellState, module: ModuleRecord): void {
  if (earlyNeeds(module.run.spec, module.index).length > 0)
    editModule(state, module).waitingOn = countUnmet(module);
}

/** Starts the stages that were waiting only for this one to expand. */
function releaseEarly(state: CellState, stage: ModuleRecord, events: CellEvent[]): void {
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

function stopAndSkip(state: CellState, module: ModuleRecord, events: CellEvent[]): void {
  const [phase, note] = skippedAs(module);
  stopClaims(state, module, events);
  endItems(state, module, phase, note, events);
  closeModule(state, module, phase, note, events);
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

function addItems(
  state: CellState,
  template: ModuleRecord,
  count: number,
  events: CellEvent[],
  nodes: readonly ListedNode[] | undefined,
): Expansion {
  const { run } = template;
  editModule(state, template).startedAt = state.now;
  const expansion = appendItems(run, template, count, nodes);
  if (nodes !== undefined && mutant(state.hooks, 'item-not-pinned'))
    for (const item of itemsOf(run, expansion))
      editModule(state, item).requirement = template.requirement;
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
 * Gives a `foreach` module the items that it had in another cell, where at least one item ran. The
 * items wait until the module's dependencies have finished in this cell.
 * @param skipped For each item, whether its condition was false.
 */
export function expandAs(
  state: CellState,
  template: ModuleRecord,
  skipped: readonly boolean[],
  events: CellEvent[],
  nodes?: readonly ListedNode[],
): void {
  const { run } = template;
  const expansion = addItems(state, template, skipped.length, events, nodes);
  // The same row of a dependency may have had another result in the other cell.
  const asksAgain = hasRowCondition(run.spec, template.index);
  if (asksAgain) run.flow?.answers.delete(template.index);
  else run.flow?.answers.set(template.index, ALL_STATUSES_MASK);
  recountIfEarly(state, template);
  for (const item of itemsOf(run, expansion)) {
    if (skipped[item.item] && !asksAgain) {
      closeModule(state, item, 'skipped', conditionFalse(sentence('conditionFalse')), events);
      expansion.open--;
    } else if (restPhase(item) === 'waiting') {
      setPhase(state, item, 'waiting', '');
      events.push(moduleEvent(state, item));
    }
  }
  releaseEarly(state, template, events);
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

/** Skips the items whose condition is false. */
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

/**
 * Returns why `count` more modules would exceed a limit, or ''. The retention limit applies too,
 * because a larger run would be removed as soon as it finished.
 */
function capacityProblem(
  { liveModules }: CellState,
  { modules }: RunRecord,
  count: number,
): string {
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

/** Whether `fail-fast` lets a module or item finish, because stopping it could leave half an effect. */
function isStartedEffect({ level }: CellState, module: ModuleRecord): boolean {
  const hasStarted = module.attempt > 0 && !isFinal(module.phase);
  return hasStarted && specOf(module).effectful && supports(level, 'startedEffectsFinish');
}

/**
 * Whether an expanded module has nothing left to wait for. A stage never ends before an earlier one,
 * whose failures its dependants would miss.
 */
function mayEndList({ run, index }: ModuleRecord): boolean {
  return (
    run.expansions.get(index)!.open === 0 &&
    independentNeeds(run.spec, index).every((need) => isFinal(run.modules[need]!.phase))
  );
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

/** Returns an item that `cancelTogether` has cancelled while it let others finish. */
function stoppedItem({ level }: CellState, template: ModuleRecord): ModuleRecord | undefined {
  const { effectful, together } = specOf(template);
  if (!effectful || together === undefined || !supports(level, 'startedEffectsFinish'))
    return undefined;
  const items = itemsOf(template.run, template.run.expansions.get(template.index)!);
  return items.find(({ phase }) => phase === 'cancelled');
}

/**
 * Describes `count` failed modules: the name and error code of the first, and the number of others.
 */
function failuresText(failed: ModuleRecord, count: number): string {
  const module = titleInLog(failed);
  const code = failed.outcome?.error?.code ?? '';
  const first =
    code === '' ? sentence('failed', { module }) : sentence('failedWithCode', { module, code });
  return count > 1 ? sentence('andMore', { first, count: count - 1 }) : first;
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

/** Keeps rows from starting while their stage waits to be skipped. */
function holdRows(state: CellState, rows: readonly ModuleRecord[], events: CellEvent[]): void {
  for (const row of rows) {
    if (row.phase !== 'ready') continue;
    setPhase(state, row, 'waiting', '');
    events.push(moduleEvent(state, row));
  }
}

/** Skips or resumes the unfinished rows of a module whose condition was evaluated again. */
export function decideRows(
  state: CellState,
  template: ModuleRecord,
  { under, items }: Pick<Decision, 'under' | 'items'>,
  events: CellEvent[],
): void {
  const { run, index } = template;
  recountIfEarly(state, template);
  for (const row of itemsOf(run, run.expansions.get(index)!)) {
    run.flow!.answers.set(row.index, items[row.item] ?? under);
    const hasActed = specOf(row).effectful && row.fence !== 0;
    if (isFinal(row.phase) || hasActed || judge(row) === 'run') continue;
    stopClaims(state, row, events);
    endModule(state, row, ...skippedAs(row), events);
  }
  if (template.phase === 'expanded') resumeItems(state, template, events);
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

/** Fails a `foreach` module whose items can no longer be matched to its list. */
export function failList(
  state: CellState,
  template: ModuleRecord,
  message: string,
  events: CellEvent[],
): void {
  giveUpList(state, template, message, events);
  releaseWaves(state, template.run, events);
}

/** Stops and ends the unfinished items of a `foreach` module that is ending early. */
function endItems(
  state: CellState,
  template: ModuleRecord,
  phase: 'skipped' | 'cancelled',
  note: Note,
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

/** Cancels a module and stops its executions. */
function cancelModule(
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

function skipDescendants(state: CellState, failed: ModuleRecord, events: CellEvent[]): void {
  const { childStart, childList, modules } = failed.run;
  const stack = [failed.index];
  const note = sentence('dependencyFailed', { module: moduleName(failed) });
  for (let at = stack.pop(); at !== undefined; at = stack.pop()) {
    for (let c = childStart[at]!; c < childStart[at + 1]!; c++) {
      const child = modules[childList[c]!]!;
      if (isFinal(child.phase)) continue;
      // A dependant can already be running if its dependency lost its outputs, ran again and
      // failed.
      stopClaims(state, child, events);
      endItems(state, child, 'skipped', note, events);
      closeModule(state, child, 'skipped', note, events);
      stack.push(child.index);
    }
  }
}

/**
 * Finishes a run if it has no work left. Call this after every change that may have completed the
 * run's remaining work.
 */
export function maybeEndRun(state: CellState, run: RunRecord, events: CellEvent[]): void {
  // This check runs after every module, so it allocates nothing.
  if (!isRunFinal(run.phase) && isDone(run)) endDoneRun(state, run, events);
}

function endDoneRun(state: CellState, run: RunRecord, events: CellEvent[]): void {
  const ending = run.flow?.ending ?? null;
  switch (decideRunResult({ wasStopped: ending !== null, hasFault: () => hasFault(run) })) {
    case 'stopped':
      return endRun(state, run, ending!.phase, ending!.reason, events);
    case 'failed':
      return endRun(state, run, 'failed', faultsText(run), events);
    case 'succeeded':
      return endRun(state, run, 'succeeded', '', events);
  }
}

/** Describes the failures that have failed a run. */
export function faultsText(run: RunRecord): string {
  // If a `foreach` module has failed items, count only the items and not the module itself.
  const all = run.modules.filter(
    (module) => isFault(module) && (run.expansions.get(module.index)?.failed ?? 0) === 0,
  );
  const [first] = all;
  assert(first !== undefined, 'a failed run must have a failed module or item');
  return failuresText(first, all.length);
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
  unindexLiveRun(state, run);
  writable.finishedAt = state.now;
  writable.reason = clip(reason, REASON_LENGTH_MAX);
  Object.assign(writable, { paused: null, pauses: null, legacyKeyPrefix: '', turn: 0 });
  writable.waves = null;
  if (state.merging?.number !== run.number) {
    recordResult(state, run);
    oweFinalStatus(state, run);
    recordRepair(state, run);
    forgetStartedJobs(state, run);
  }
  if (state.merging !== run) notifyRunEnded(state, run);
  if (run.flow !== null) forgetFlow(run);
  run.unconfirmed.clear();
  const hasNewResults = run.deferred !== null && recordDeferred(state, run);
  summarise(state, run);
  state.liveModules -= run.modules.length;
  state.finishedModules += run.modules.length;
  state.finishedBytes += weightOf(run, 'bytes');
  state.finished.set(run.number, run);
  events.push({ type: 'runFinal', run: run.number, runId: run.runId, phase, at: state.now });
  if (hasNewResults) events.push({ type: 'runAdopted', run: run.number });
  leaveGroup(state, run, events);
  announceQueued(state, run, events);
}

/**
 * Drops the `RunConditions` of a finished run, and recomputes the derived fields as restoring a
 * snapshot would.
 */
function forgetFlow(run: RunRecord): void {
  (run as { flow: RunConditions | null }).flow = null;
  for (const module of run.modules)
    (module as { waitingOn: number }).waitingOn = countUnmet(module);
}

/**
 * Cancels a run and its unfinished modules. Clean-up modules, whose condition is true after a
 * cancel, still run; a second cancel stops them too. A run that is still waiting in a concurrency
 * group has done nothing, so it skips the clean-up.
 * @param cleansUp If false, the run ends immediately without its clean-up.
 */
export function cancelRun(
  state: CellState,
  run: RunRecord,
  reason: string,
  events: CellEvent[],
  cleansUp = true,
  code: CancelCode = '',
): void {
  const { flow } = run;
  editRun(state, run).cancelCode ||= code;
  const outcome = decideCleanUp({
    hasConditions: flow !== null,
    isAllowed: cleansUp && mayCleanUp(state, run),
    isSecondCancel:
      flow?.ending?.cancelled === true || mutant(state.hooks, 'clean-up-cancelled') === true,
  });
  // A run that is already cleaning up keeps the phase and the reason that it was stopped with.
  const { phase, reason: given } = flow?.ending ?? { phase: 'cancelled', reason };
  const runReason = given === '' ? NO_REASON : given;
  switch (outcome) {
    case 'none':
      cancelModules(state, run, cancelNote(reason), events);
      return endRun(state, run, phase, runReason, events);
    case 'run': {
      const ending = { phase, reason: clip(runReason, REASON_LENGTH_MAX), cancelled: true };
      return cleanUp(state, run, ending, events);
    }
    case 'skip':
      endOpen(state, run, cancelNote(reason), events);
      return endRun(state, run, phase, runReason, events);
    case 'interrupt':
      endOpen(state, run, sentence('runCancelledAgain'), events);
      return endRun(state, run, phase, runReason, events);
  }
}

/** Whether a run has had its turn, so that its clean-up modules may start. */
export function mayCleanUp(state: CellState, run: RunRecord): boolean {
  const isHeldBack =
    isDelayed(run) ||
    (run.startedAt === 0 && state.held.has(run.number)) ||
    (isOnHold(state, run) && !mutant(state.hooks, 'restored-run-cleans-up'));
  return !isHeldBack && !waitsForTurn(state, run) && queuedBehind(state, run) === undefined;
}

/**
 * Fails a run that can no longer succeed, whatever the results of its unfinished modules.
 * @param reason Begins with an error code.
 * @param cleansUp If false, the run ends immediately, and a clean-up in progress is stopped.
 */
export function failRun(
  state: CellState,
  run: RunRecord,
  reason: string,
  events: CellEvent[],
  cleansUp = true,
): void {
  const { flow } = run;
  const facts = { hasConditions: flow !== null, isAllowed: cleansUp, isSecondCancel: false };
  switch (decideCleanUp(facts)) {
    case 'none':
      cancelModules(state, run, sentence('runFailed', { reason }), events);
      return endRun(state, run, 'failed', reason, events);
    case 'run': {
      const kept = clip(reason, REASON_LENGTH_MAX);
      return cleanUp(state, run, { phase: 'failed', reason: kept, cancelled: false }, events);
    }
    case 'skip':
    case 'interrupt': {
      const ending = flow!.ending ?? { phase: 'failed', reason };
      endOpen(state, run, sentence('runFailed', { reason }), events);
      return endRun(state, run, ending.phase, ending.reason, events);
    }
  }
}

/**
 * Starts the clean-up of a run. Only modules whose condition still holds will run; then the run
 * ends as `ending` specifies.
 */
function cleanUp(state: CellState, run: RunRecord, ending: Ending, events: CellEvent[]): void {
  run.flow!.ending = ending;
  const writable = editRun(state, run);
  // Lift a pause that does not cover the clean-up, or it would never run.
  const pause = run.paused && pauseOfRun(state, run);
  if (run.paused !== null && pause === null)
    events.push({ type: 'runPaused', run: run.number, runId: run.runId, on: false, at: state.now });
  writable.paused = pause;
  if (run.pauses !== null) deleteRows(run.pauses, PAUSE_KEY);
  if (pause === null) writable.phase = run.startedAt === 0 ? 'queued' : 'running';
  for (const module of run.modules) {
    // Leave waiting modules alone: their conditions are checked once their dependencies have ended.
    // An item stops together with its `foreach` module, or by itself if only the item's condition
    // is false.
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

/** Cancels all unfinished modules of a run, without starting any dependants. */
function endOpen(state: CellState, run: RunRecord, note: string, events: CellEvent[]): void {
  for (const module of run.modules) {
    if (isFinal(module.phase)) continue;
    stopClaims(state, module, events);
    if (module.item !== -1) expansionOf(module).open--;
    closeModule(state, module, 'cancelled', note, events);
  }
}

function cancelModules(state: CellState, run: RunRecord, note: string, events: CellEvent[]): void {
  assert(!isRunFinal(run.phase), 'only a live run can be cancelled');
  const shared = coded(note);
  for (const module of run.modules) {
    if (!isFinal(module.phase)) cancelModule(state, module, shared, events);
  }
}

export function stopClaims(state: CellState, module: ModuleRecord, events: CellEvent[]): void {
  for (const fence of liveFences(module)) {
    const session = dropClaim(state, module, fence, false);
    events.push(claimEnded(module, fence, session, 'cancelled'));
  }
}
