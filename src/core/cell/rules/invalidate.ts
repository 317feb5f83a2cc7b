/**
 * The `invalidate` command. When all copies of a module's outputs are lost and still needed, the
 * module runs again in a new generation. Dependants that have not started wait again. Running
 * dependants continue, and are requeued if they cannot fetch an input. Their results count unless
 * the rebuilt outputs differ. The run fails instead if the module is effectful, or if one of its
 * dependencies has failed since.
 */
import type { CommandOf } from '../spec/commands.ts';
import { logOf, storedLength } from '../state/files/execution-log.ts';
import { mutant } from '../../lib/mutants.ts';
import { childrenOf, moduleName, openNeeds, specOf } from '../state/accessors.ts';
import { forgetResult } from './reuse/cache.ts';
import { judge, statusWhileOpen } from '../state/conditions.ts';
import { isAwaitedLeftOver, mustRebuildIfLost, presentHolders } from '../state/files/copies.ts';
import { failRun } from './endings/stop-run.ts';
import { moduleEvent } from './endings/close-module.ts';
import { updateWaitingOn, resumeRow } from './finish.ts';
import { maybeEndRun } from './endings/end-run.ts';
import { valuesBytes } from './summary.ts';
import { expansionOf, producersOf } from '../state/foreach.ts';
import { GENERATIONS_MAX, ITEMS_PER_ENTRY_MAX } from '../spec/limits.ts';
import { editModule, editRun, keepExecution, keepPast, setPhase } from '../state/mutate.ts';
import { ok, type Applied, rejected } from '../spec/reply.ts';
import {
  isFinal,
  moduleAt,
  openModules,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../state/state.ts';
import type { CellEvent } from '../spec/types.ts';
import { sentence } from '../spec/sentences.ts';
import { reopenWave, restPhase } from '../state/waves.ts';
import { approvalsBehind, isBypassed } from '../waits/ask-again.ts';
import { dependentRows } from '../state/lists/row-waits.ts';

export function invalidate(state: CellState, { items }: CommandOf<'invalidate'>): Applied {
  if (items.length > ITEMS_PER_ENTRY_MAX)
    return rejected('LIMIT_EXCEEDED', `more than ${ITEMS_PER_ENTRY_MAX} modules in one entry`);
  const events: CellEvent[] = [];
  for (const { run, module, generation } of items) {
    const record = moduleAt(state, run, module);
    if (
      record === undefined ||
      record.generation !== generation ||
      invalidateProblem(state, record) !== ''
    )
      continue;
    invalidateOne(state, record, events);
  }
  return { reply: ok, events };
}

/**
 * Returns why a module need not run again, or '' if it must. The reducer and the leader share this
 * rule.
 */
export function invalidateProblem(state: CellState, module: ModuleRecord): string {
  const blocksRun = isAwaitedLeftOver(module) && openModules(module.run) === 0;
  if (!mustRebuildIfLost(module) && !blocksRun) return 'its outputs are no longer needed';
  return presentHolders(state, module).length > 0 ? 'a live node still has its outputs' : '';
}

/** @param loss The sentence that says what was lost. */
export function invalidateOne(
  state: CellState,
  module: ModuleRecord,
  events: CellEvent[],
  loss = lostText(state, module),
): void {
  const { run } = module;
  const spec = specOf(module);
  if (isAwaitedLeftOver(module))
    return failRun(state, run, sentence('lostLeftOver', { loss, module: spec.name }), events);
  if (spec.effectful)
    return failRun(
      state,
      run,
      sentence('lostEffectful', { loss, module: moduleName(module) }),
      events,
    );
  if (module.generation >= GENERATIONS_MAX)
    return failRun(state, run, sentence('lostTooOften', { loss, times: GENERATIONS_MAX }), events);
  // If a dependency also ran again and did not succeed, this module would wait for it forever.
  const isInVain = run.flow === null || (openNeeds(module) === 0 && judge(module) === 'skip');
  const missing = spec.needs
    .map((need) => run.modules[need]!)
    .find(({ phase }) => isInVain && isFinal(phase) && phase !== 'succeeded');
  if (missing !== undefined)
    return failRun(
      state,
      run,
      sentence('lostDependency', { loss, module: moduleName(missing) }),
      events,
    );
  const approvals = mutant(state.hooks, 'approval-outlives-inputs') ? [] : approvalsBehind(module);
  const bypassed = approvals.find((one) => one.phase === 'succeeded' && isBypassed(one, module));
  if (bypassed !== undefined) {
    const reason = sentence('lostAfterApproval', { loss, module: moduleName(bypassed) });
    return failRun(state, run, reason, events);
  }
  reopen(state, module, sentence('rebuilding', { loss }), loss, events);
  // The new outputs may differ from those that were published.
  for (const child of childrenOf(run, module.template)) {
    if (child.phase !== 'succeeded' || specOf(child).publishes === undefined) continue;
    run.flow?.answers.delete(child.index);
    reopen(state, child, sentence('awaitingRebuild', { module: spec.name }), loss, events);
  }
  const note = sentence('askedAgain', { module: moduleName(module) });
  for (const approval of approvals) {
    editModule(state, approval).startedAt = 0;
    if (approval.phase === 'succeeded') reopen(state, approval, note, loss, events);
    else {
      setPhase(state, approval, 'waiting', note);
      events.push(moduleEvent(state, approval));
    }
    if (approval.waitingOn > 0) run.flow?.answers.delete(approval.index);
  }
  if (spec.independentRows === undefined) return;
  // An earlier stage of the row may have run again and failed since.
  resumeRow(state, module, events);
  maybeEndRun(state, run, events);
}

/** Describes the lost outputs of a module, and the nodes that stored them. */
function lostText(state: CellState, module: ModuleRecord): string {
  const names = Object.keys(module.outcome?.files ?? {}).sort();
  const gone = module.holders.map((node) => state.nodeNames.get(node) ?? node.slice(-8));
  const values = { outputs: names.join(', '), module: moduleName(module), nodes: gone.join(', ') };
  if (gone.length === 0) return sentence(names.length === 1 ? 'outputLost' : 'outputsLost', values);
  return sentence(names.length === 1 ? 'outputLostWith' : 'outputsLostWith', values);
}

function reopen(
  state: CellState,
  module: ModuleRecord,
  note: string,
  loss: string,
  events: CellEvent[],
): void {
  const { run } = module;
  const totals = editRun(state, run);
  totals.valuesBytes -= valuesBytes(module.outcome);
  totals.tailsLength -= storedLength(module.outcome);
  totals.remade++;
  const { outcome, acceptedFence, attempt, nodeId } = module;
  if (outcome !== null && nodeId !== '' && acceptedFence !== 0) {
    keepExecution(state, module, {
      fence: acceptedFence,
      attempt,
      nodeId,
      code: 'OUTPUT_LOST',
      ...logOf(outcome),
    });
    keepPast(state, module, acceptedFence, 'succeeded', outcome);
  }
  const writable = editModule(state, module);
  if (!mutant(state.hooks, 'invalidate-keeps-generation')) {
    writable.generation++;
    writable.staleFence = module.fence;
  }
  forgetResult(state, module);
  run.unconfirmed.delete(module.index);
  // Mark the last execution as counted, so that a reconnecting node cannot reinstate its claim.
  writable.countedFence = module.fence;
  Object.assign(writable, {
    attempt: 0,
    failures: 0,
    losses: 0,
    lostFence: 0,
    acceptedFence: 0,
    hedged: false,
    notBefore: 0,
    finishedAt: 0,
    inputsMissed: 0,
  });
  Object.assign(writable, { outcome: null, holders: [], valuesDigest: null, reusedFrom: 0 });
  if (module.item !== -1) return reopenItem(state, module, loss, events);
  const holdsWaves = run.waves !== null && reopenWave(run.waves, module.index);
  if (run.flow !== null) run.flow.statuses[module.index] = statusWhileOpen(module, run.flow);
  setPhase(state, module, restPhase(module), note);
  events.push(moduleEvent(state, module));
  holdChildren(state, module, events);
  if (holdsWaves) holdLaterWaves(state, run, events);
}

/**
 * Queues a `foreach` item again because its outputs were lost. Its `foreach` module becomes
 * unfinished too, so the module's dependants wait again.
 */
function reopenItem(state: CellState, item: ModuleRecord, loss: string, events: CellEvent[]): void {
  const { run } = item;
  const template = run.modules[item.template]!;
  const writable = editModule(state, template);
  // A stage with independent rows may have failed because of another row.
  const wasOver = isFinal(template.phase);
  expansionOf(item).open++;
  writable.valuesDigest = null;
  let holdsWaves = false;
  if (wasOver) {
    editRun(state, run).remade++;
    Object.assign(writable, {
      outcome: null,
      finishedAt: 0,
      reusedFrom: 0,
      generation: template.generation + 1,
    });
    holdsWaves = run.waves !== null && reopenWave(run.waves, template.index);
    if (run.flow !== null) run.flow.statuses[template.index] = statusWhileOpen(template, run.flow);
    setPhase(
      state,
      template,
      'expanded',
      sentence('rebuildingItem', { item: moduleName(item), loss }),
    );
    events.push(moduleEvent(state, template));
  }
  setPhase(state, item, restPhase(item), sentence('rebuilding', { loss }));
  events.push(moduleEvent(state, item));
  const note = sentence('awaitingRebuild', { module: moduleName(item) });
  for (const row of dependentRows(item)) hold(state, row, note, events);
  if (!wasOver) return;
  holdChildren(state, template, events);
  if (holdsWaves) holdLaterWaves(state, run, events);
}

function holdChildren(state: CellState, { run, index }: ModuleRecord, events: CellEvent[]): void {
  const note = sentence('awaitingRebuild', { module: run.spec.modules[index]!.name });
  for (let at = run.childStart[index]!; at < run.childStart[index + 1]!; at++) {
    const child = run.modules[run.childList[at]!]!;
    const wasWaiting = child.waitingOn > 0;
    updateWaitingOn(state, child, 1);
    // The dependant is already waiting for another dependency, or its items wait one by one.
    if (wasWaiting || child.waitingOn === 0) continue;
    editModule(state, child).inputsHash = '';
    hold(state, child, note, events);
    if (run.expansions.has(child.index)) holdItems(state, child, note, events);
  }
}

function holdItems(
  state: CellState,
  template: ModuleRecord,
  note: string,
  events: CellEvent[],
): void {
  for (const item of producersOf(template.run, template.index)) {
    // Reset finished items too, because they may run again with the rebuilt list.
    editModule(state, item).inputsHash = '';
    if (!isFinal(item.phase)) hold(state, item, note, events);
  }
}

function holdLaterWaves(state: CellState, run: RunRecord, events: CellEvent[]): void {
  for (const module of run.modules) hold(state, module, sentence('awaitingWave'), events);
}

function hold(state: CellState, module: ModuleRecord, note: string, events: CellEvent[]): void {
  if (module.phase === 'waiting' && module.waitingOn > 0 && specOf(module).wait !== undefined)
    module.run.flow?.answers.delete(module.index);
  if (module.phase !== 'ready' || restPhase(module) === 'ready') return;
  // The condition must be evaluated again, because the outputs that it reads may change.
  if (module.item === -1) module.run.flow?.answers.delete(module.index);
  setPhase(state, module, 'waiting', note);
  events.push(moduleEvent(state, module));
}
