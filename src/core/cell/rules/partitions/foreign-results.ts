/**
 * Keeps the results that another cell recorded for modules which did not succeed here, so that a
 * merge never reports finished work as cancelled or as never run. These results change only the
 * record. They never start a module. See src/core/cell/merge/DESIGN.md.
 */
import { logOf } from '../../state/files/execution-log.ts';
import type { Fence, NodeId } from '../../../lib/ids.ts';
import { mutant } from '../../../lib/mutants.ts';
import { childrenOf, specOf } from '../../state/accessors.ts';
import { countUnmet } from '../../state/conditions.ts';
import { appendItems, expansionOf, forgetGathered, itemsOf } from '../../state/foreach.ts';
import {
  editModule,
  editRun,
  forgetExecution,
  keepExecution,
  keepPast,
  setNote,
  setOutcome,
  setPhase,
} from '../../state/mutate.ts';
import { executionsOf, pastIncluding } from '../../state/history/execution-history.ts';
import {
  isFinal,
  phaseOrdinal,
  type CellState,
  type ForeignResult,
  type ListedNode,
  type ModuleRecord,
  type RunRecord,
  type Writable,
} from '../../state/state.ts';
import { ownFailure } from '../executions/outcome.ts';
import { valuesBytes } from '../summary.ts';
import type { Outcome } from '../../spec/types.ts';
import { sentence } from '../../spec/sentences.ts';
import { fallbackName } from '../../../lib/worker-ids.ts';
import { itemOfNode, nodesOf } from '../../state/lists/node-lists.ts';
import { hasNoteCode } from '../../state/notes/note-codes.ts';
import { skippedNodesNote, withLeftOutWarning } from '../every-node/summary.ts';

/**
 * The code that marks a successful execution in a module's history when a different result was
 * recorded for the module.
 */
const SUPERSEDED = 'RESULT_SUPERSEDED';

export function resultKey({ template, item }: Pick<ForeignResult, 'template' | 'item'>): string {
  return `${template} ${item}`;
}

/**
 * Returns the result of a succeeded module for import, or undefined.
 * @param sameInputs Whether the module's dependencies have the same results in this cell.
 */
export function resultOf(module: ModuleRecord, sameInputs: boolean): ForeignResult | undefined {
  const { run, template, item, phase, outcome, holders, nodeId, attempt } = module;
  if (phase !== 'succeeded' || outcome === null) return undefined;
  return {
    template,
    item,
    items: run.expansions.get(template)?.count ?? -1,
    outcome,
    holders,
    nodeId,
    fence: module.acceptedFence,
    attempt,
    startedAt: module.startedAt,
    finishedAt: module.finishedAt,
    sameInputs,
  };
}

/**
 * Records a result from another cell now if its module has ended in this cell. Otherwise the result
 * is deferred until the run ends, and is recorded then unless the module has succeeded.
 * @returns The module if it was changed.
 */
export function keepResult(
  state: CellState,
  run: RunRecord,
  result: ForeignResult,
): ModuleRecord | undefined {
  if (mutant(state.hooks, 'foreign-success-dropped')) return undefined;
  const known = moduleFor(run, result);
  if (known?.phase === 'succeeded') return undefined;
  // An answer belongs to its inputs, and never replaces a rejection or a timeout.
  if (known !== undefined && specOf(known).wait !== undefined)
    return result.sameInputs && mayChange(known) ? record(state, run, result) : undefined;
  const template = run.modules[result.template]!;
  if (run.summary || mayChange(known ?? template)) return record(state, run, result);
  const nodes = nodesOf(run, result.template);
  if (nodes !== undefined && known === undefined) return undefined;
  // The node may have another position in this cell's list.
  const kept = nodes === undefined ? result : { ...result, item: known!.item, items: nodes.length };
  const deferred = (editRun(state, run).deferred ??= new Map());
  if (!deferred.has(resultKey(kept))) deferred.set(resultKey(kept), kept);
  return undefined;
}

/**
 * Records the deferred results of a run. Call it once all modules have ended and the run's phase is
 * decided.
 * @returns Whether any module changed.
 */
export function recordDeferred(state: CellState, run: RunRecord): boolean {
  const results = [...(run.deferred?.values() ?? [])];
  editRun(state, run).deferred = null;
  return results.filter((result) => record(state, run, result) !== undefined).length > 0;
}

/**
 * Whether an imported result may be recorded now for a module of a live run. A failed module must
 * stay unchanged until the run ends, because it decides the run's phase. A module whose output a
 * `foreach` iterates over must also stay unchanged, because more results would shift the items.
 * So must an independent row, whose later stages would take the result for their input.
 */
function mayChange({ run, template, phase }: ModuleRecord): boolean {
  if (!isFinal(phase) || phase === 'failed') return false;
  if (run.spec.modules[template]!.independentRows !== undefined) return false;
  return childrenOf(run, template).every((child) => {
    const source = specOf(child).foreach?.source;
    const iterates = source !== undefined && 'module' in source && source.module === template;
    return !iterates || !run.expansions.has(child.index);
  });
}

/**
 * Returns the local module that a result belongs to, or undefined if the two `foreach` lists differ
 * in length. In a list of nodes, a result belongs to the item of the node that produced it.
 */
function moduleFor(run: RunRecord, result: ForeignResult): ModuleRecord | undefined {
  const expansion = run.expansions.get(result.template);
  // The other side's success of the whole module says nothing about nodes that it did not list.
  if (expansion?.nodes !== undefined) return itemOfNode(run, result.template, result.nodeId);
  if ((expansion?.count ?? -1) !== result.items) return undefined;
  return run.modules[result.item === -1 ? result.template : expansion!.first + result.item];
}

function record(state: CellState, run: RunRecord, result: ForeignResult): ModuleRecord | undefined {
  const template = run.modules[result.template]!;
  const lacksItems = result.items !== -1 && !run.expansions.has(template.index);
  if (lacksItems && template.phase !== 'succeeded') addEndedItems(state, template, result.items);
  const module = moduleFor(run, result);
  if (module === undefined || module.phase === 'succeeded') return undefined;
  return recordAt(state, module, result);
}

function recordAt(state: CellState, module: ModuleRecord, result: ForeignResult): ModuleRecord {
  const { run } = module;
  const template = run.modules[module.template]!;
  const { outcome, fence, holders, nodeId, attempt, startedAt, finishedAt } = result;
  const node = state.nodeNames.get(nodeId as NodeId) ?? fallbackName(nodeId);
  const { phase } = module;
  const note =
    node === ''
      ? sentence('succeededElsewhere', { phase })
      : sentence('succeededElsewhereOn', { node, phase });
  retireOwnExecution(state, module, fence);
  if (module.item !== -1 && module.phase === 'failed') expansionOf(module).failed--;
  replaceOutcome(state, module, outcome);
  setPhase(state, module, 'succeeded', withLeftOutWarning(module, note));
  const writable = editModule(state, module);
  Object.assign(writable, {
    acceptedFence: fence,
    holders,
    nodeId,
    attempt,
    startedAt,
    finishedAt,
  });
  writable.checkpoint = null;
  writable.generation++;
  editRun(state, run).remade++;
  if (!result.sameInputs) writable.staleFence = Math.max(module.staleFence, fence);
  forgetDerived(state, module);
  // The warning about skipped nodes must no longer name this one.
  if (template.phase === 'succeeded' && phase === 'skipped' && nodesOf(run, template.index))
    setNote(
      state,
      template,
      withLeftOutWarning(template, skippedNodesNote(run, expansionOf(module))),
    );
  return module;
}

/**
 * Whether a module's inputs have changed since its result was computed. A rerun does not reuse such
 * a result.
 */
export function isOutdated({ acceptedFence, staleFence }: ModuleRecord): boolean {
  return acceptedFence !== 0 && acceptedFence <= staleFence;
}

/** Whether another run must not take a result. A changed file on a share repeats no effect. */
export function isUnreusable(module: ModuleRecord): boolean {
  return (
    isOutdated(module) || (module.outcome?.inputsDiffered === true && !specOf(module).effectful)
  );
}

export function isValidSuccess(module: ModuleRecord): boolean {
  return module.phase === 'succeeded' && !isOutdated(module);
}

/** Records the success of each `foreach` module of a finished run whose items have all succeeded. */
export function completeLists(state: CellState, run: RunRecord): void {
  for (const [at, expansion] of run.expansions) {
    const items = itemsOf(run, expansion);
    const isDone = (item: ModuleRecord): boolean =>
      isValidSuccess(item) || hasNoteCode(item, 'nodeUnmatched');
    if (!items.some(isValidSuccess) || !items.every(isDone)) continue;
    const template = run.modules[at]!;
    const outcome = { ...ownFailure('', ''), ok: true, error: null };
    if (template.phase !== 'succeeded')
      recordAt(state, template, resultOf({ ...template, phase: 'succeeded', outcome }, true)!);
  }
}

/** Adds the items of a `foreach` module that ended in this cell before its list was known. */
export function addEndedItems(
  state: CellState,
  template: ModuleRecord,
  count: number,
  nodes?: readonly ListedNode[],
): void {
  const { run } = template;
  const expansion = appendItems(run, template, count, nodes);
  run.counts[phaseOrdinal.ready]! += count;
  for (const item of itemsOf(run, expansion)) {
    setPhase(state, item, template.phase === 'skipped' ? 'skipped' : 'cancelled', template);
    editModule(state, item).finishedAt = template.finishedAt;
  }
  expansion.open = 0;
  if (state.finished.has(run.number)) state.finishedModules += count;
  else state.liveModules += count;
  forgetDerived(state, template);
}

/**
 * Moves this cell's failed or stopped execution of a module into the module's execution history.
 */
export function retireOwnExecution(state: CellState, module: ModuleRecord, accepted: Fence): void {
  const { fence, acceptedFence, outcome } = module;
  if (acceptedFence !== 0 && outcome !== null) {
    keepLog(state, module, module, outcome);
    keepPast(state, module, acceptedFence, 'failed', outcome);
  } else if (fence !== 0 && fence !== accepted && module.past.every((one) => one.fence !== fence))
    keepPast(state, module, fence, 'stopped');
  forgetExecution(state, module, accepted);
}

/** Replaces the outcome of a module whose run may have finished. */
export function replaceOutcome(state: CellState, module: ModuleRecord, outcome: Outcome): void {
  const { run } = module;
  const before = run.valuesBytes + run.tailsLength;
  setOutcome(state, module, outcome, valuesBytes(outcome) - valuesBytes(module.outcome));
  if (state.finished.has(run.number))
    state.finishedBytes += run.valuesBytes + run.tailsLength - before;
}

/**
 * Resets the fields that were derived from a module's previous outcome, so that the state matches
 * one restored from a snapshot.
 */
export function forgetDerived(state: CellState, module: ModuleRecord): void {
  const { run } = module;
  const template = run.modules[module.template]!;
  (module as Writable<ModuleRecord>).valuesDigest = null;
  editModule(state, template).valuesDigest = null;
  forgetGathered(template);
  for (const child of childrenOf(run, template.index) as Writable<ModuleRecord>[]) {
    if (module === template && run.flow === null) child.waitingOn = countUnmet(child);
    if (child.inputsHash === '') continue;
    child.inputsHash = '';
    const expansion = run.expansions.get(child.index);
    for (const item of expansion === undefined ? [] : itemsOf(run, expansion))
      editModule(state, item).inputsHash = '';
  }
}

/** Adds the executions that a module had in the other cell to its history here, with their logs. */
export function keepHistory(state: CellState, module: ModuleRecord, theirs: ModuleRecord): void {
  const known = new Set(executionsOf(module).map(({ fence }) => fence)).add(module.fence);
  // Treat an execution that is still running in the other cell as ended now. It is stopped when its
  // node joins this cell.
  const ended = theirs.finishedAt === 0 ? { ...theirs, finishedAt: state.now } : theirs;
  const more = executionsOf(ended).filter(({ fence }) => !known.has(fence));
  if (more.length === 0) return;
  for (const execution of theirs.executions)
    if (!known.has(execution.fence)) keepExecution(state, module, execution);
  const { acceptedFence, outcome } = theirs;
  if (acceptedFence !== 0 && outcome !== null && !known.has(acceptedFence))
    keepLog(state, module, theirs, outcome);
  editModule(state, module).past = pastIncluding(module, more);
}

function keepLog(state: CellState, module: ModuleRecord, of: ModuleRecord, outcome: Outcome): void {
  keepExecution(state, module, {
    fence: of.acceptedFence,
    attempt: of.attempt,
    nodeId: of.nodeId as NodeId,
    code: outcome.error?.code ?? SUPERSEDED,
    ...logOf(outcome),
  });
}
