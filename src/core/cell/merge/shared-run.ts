/**
 * Folds the discarded record of a run into the one that is kept. A success counts if it had the same
 * inputs, like a late result from a node that was unreachable. A failure counts unless it is
 * overruled (`fate.ts`).
 */
import type { NodeId } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { typesName } from '../../lib/value-types.ts';
import { fallbackName } from '../../lib/worker-ids.ts';
import { giveKey } from '../rules/reuse/cache.ts';
import { endModule, resumeItems } from '../rules/finish.ts';
import { expandAs, failList } from '../rules/lists/revise.ts';
import { failRun } from '../rules/endings/stop-run.ts';
import { moduleEvent } from '../rules/endings/close-module.ts';
import {
  addEndedItems,
  isOutdated,
  keepResult,
  resultOf,
} from '../rules/partitions/foreign-results.ts';
import { supersedeClaims } from '../rules/reopen.ts';
import { valuesBytes } from '../rules/summary.ts';
import { topologicalOrder } from '../spec/needs.ts';
import { sentence } from '../spec/sentences.ts';
import type { CellEvent, RunSpec } from '../spec/types.ts';
import { childrenOf, moduleName, specOf } from '../state/accessors.ts';
import { isFault } from '../state/conditions.ts';
import { keepHolders } from '../state/files/copies.ts';
import { itemsOf, producersOf } from '../state/foreach.ts';
import { editModule, keepPast, setNote, setOutcome } from '../state/mutate.ts';
import { hasNoteCode } from '../state/notes/note-codes.ts';
import {
  isFinal,
  type CellState,
  type ListedNode,
  type ModuleRecord,
  type RunRecord,
} from '../state/state.ts';
import { doubtPublication, keepDelivery } from '../streams/marks.ts';
import { ancestorsOf, isApproval, waitsOf } from '../waits/status.ts';
import { warnOfDiscardedItems, warnOfLeftOutNodes } from './discarded-items.ts';
import { isExhausted, mergeHistory, takeAttempts } from './executions.ts';
import { keepPinsOf } from './images.ts';
import { addSameResults, canonical, counterpart, hasBegun, isInProgress, pairs } from './pairs.ts';
import { usedResults, warnOfUsedResult } from './used-results.ts';
import { failIfBypassed, takeWait } from './waits.ts';
import { isSkippedOffline, isUnreached, nodeOfItem, nodesOf } from '../state/lists/node-lists.ts';
import { wasBlocked } from '../state/lists/matching-items.ts';
import { rowNeeds } from '../spec/lists/rows.ts';
import {
  dependenciesOfAll,
  dependsOnAny,
  hasSeparateRows,
  unitOf,
} from '../state/lists/dependencies.ts';

/** Ends or reserves the unfinished modules of a live run according to the other record. */
export function takeResults(
  state: CellState,
  own: RunRecord,
  other: RunRecord,
  overruled: ReadonlySet<number>,
  events: CellEvent[],
): void {
  if (own.summary) return;
  const same = new Set<number>();
  const isSame = (at: number): boolean => same.has(at);
  const stands = (one: ModuleRecord): boolean =>
    one.phase === 'failed' && !overruled.has(one.index);
  const settled = mutant(state.hooks, 'effects-not-taken') ? new Set() : settledThere(own, other);
  const running = own.modules.filter(isInProgress);
  const unanswered = waitsOf(own).filter((module) => isApproval(module) && !isFinal(module.phase));
  for (const at of own.waves?.list ?? topologicalOrder(own.spec.modules)) {
    const [template, theirTemplate] = [own.modules[at]!, other.modules[at]!];
    const { wait, foreach, effectful } = specOf(template);
    // Only effectful items, which must not be repeated, can stand in for those of another list.
    const isSettled = settled.has(at) && (effectful || !hasOtherList(template, other));
    const isUsedThere = (theirs: ModuleRecord): boolean =>
      isSettled && settled.has(unitOf(theirs, own.spec));
    const hasOtherInputs = dependsOnAny(own, own.spec, at, (need) => !same.has(need));
    const counts = (theirs: ModuleRecord): boolean =>
      isUsedThere(theirs) || !hasOtherInputs(ownRecord(own, theirs));
    const fails = (one: ModuleRecord): boolean => stands(one) && (isFault(one) || counts(one));
    if (foreach !== undefined && !isFinal(template.phase)) {
      const hasFailedItems = other.expansions.has(at) && producersOf(other, at).some(stands);
      if (isSettled || producersOf(other, at).some(fails) || begunNodes(other, at) !== undefined)
        takeItems(state, template, other, events);
      if (fails(theirTemplate) && !hasFailedItems && !isFinal(template.phase))
        failList(state, template, theirTemplate.note, events);
    }
    for (const [module, theirs] of pairs(own, other, at)) {
      if (isFinal(module.phase) || (foreach !== undefined && module === template)) continue;
      const isUsable =
        isUsedThere(theirs) ||
        (counts(theirs) && theirs.outcome?.valuesCut !== true && !isOutdated(theirs));
      if (wait !== undefined)
        takeWait(state, module, theirs, { isSame, isSettled, stands }, events);
      else if (theirs.phase === 'succeeded' ? isUsable : fails(theirs))
        take(state, module, theirs, events);
      else if (
        !isFinal(theirs.phase) &&
        isExhausted(module, theirs) &&
        !mutant(state.hooks, 'attempts-not-added')
      )
        take(state, module, asFailed(theirs), events);
      else takeAttempts(state, module, theirs, counts(theirs), events);
      if (isInProgress(module)) running.push(module);
    }
    addSameResults(same, own, other, own.spec, at);
  }
  // An execution that an imported failure has stopped still overrules its module's failure elsewhere.
  for (const one of mutant(state.hooks, 'stopped-execution-forgotten') ? [] : running)
    if (one.phase === 'cancelled' && one.fence !== one.countedFence)
      keepPast(state, one, one.fence, 'stopped');
  for (const approval of unanswered) failIfBypassed(state, approval, other, isSame, events);
}

/** Returns the same item in `own`, or the module if `own` has no such item. */
function ownRecord(own: RunRecord, theirs: ModuleRecord): ModuleRecord {
  return counterpart(theirs, own) ?? own.modules[theirs.template]!;
}

/** Returns a record's list of nodes, if the item of one of them has begun. */
function begunNodes(run: RunRecord, at: number): readonly ListedNode[] | undefined {
  const nodes = nodesOf(run, at);
  return nodes !== undefined && producersOf(run, at).some(hasBegun) ? nodes : undefined;
}

/** Returns a module that was waiting for a retry, as if its last attempt had been the final one. */
function asFailed(module: ModuleRecord): ModuleRecord {
  const note = module.outcome?.error?.code ?? '';
  const { fence, nodeId } = module.past.findLast(({ end }) => end === 'failed') ?? module;
  return { ...module, phase: 'failed', acceptedFence: fence, nodeId, note };
}

/**
 * Returns the effectful modules that started in the other cell and are unfinished in this one, plus
 * all their dependencies, by their positions there. These must not run again, even if their inputs
 * differed.
 */
function settledThere(own: RunRecord, other: RunRecord): ReadonlySet<number> {
  const isEffect = (theirs: ModuleRecord): boolean => {
    const module = own.modules[theirs.template]!;
    return hasBegun(theirs) && specOf(module).effectful && !isFinal(module.phase);
  };
  const effects = other.modules
    .filter(isEffect)
    .flatMap(({ template, index }) => [template, index]);
  return new Set([...dependenciesOfAll(other, own.spec, isEffect).keys(), ...effects]);
}

/** Gives a `foreach` module the other cell's items, even if its list is not known here yet. */
function takeItems(
  state: CellState,
  template: ModuleRecord,
  other: RunRecord,
  events: CellEvent[],
): void {
  const theirs = other.expansions.get(template.index);
  if (theirs === undefined) return;
  const ours = template.run.expansions.get(template.index);
  if (theirs.nodes !== undefined) {
    // A node that the other side skipped may be available here. Two lists of nodes may differ.
    const skipped = theirs.nodes.map(() => false);
    if (ours === undefined) expandAs(state, template, skipped, events, theirs.nodes);
  } else if (ours === undefined) {
    // Which rows lack the same row of a dependency follows from the results in this cell.
    const hasRowNeeds = rowNeeds(template.run.spec, template.index).length > 0;
    const skipped = itemsOf(other, theirs).map(
      (item) => item.phase === 'skipped' && !(hasRowNeeds && wasBlocked(item)),
    );
    if (!skipped.includes(false)) return;
    expandAs(state, template, skipped, events);
    if (hasRowNeeds) resumeItems(state, template, events);
  } else if (theirs.count > 0 && specOf(template).effectful) {
    const lengths = { count: ours.count, other: theirs.count };
    if (ours.count !== theirs.count)
      failList(state, template, sentence('listLengthsDiffer', lengths), events);
    else if (hasOtherList(template, other))
      failList(state, template, sentence('listsDiffer'), events);
  }
}

/** Whether the two sides iterate over lists that differ, or that can no longer be compared. */
function hasOtherList(template: ModuleRecord, other: RunRecord): boolean {
  const source = specOf(template).foreach?.source;
  if (source === undefined || !('module' in source) || template.phase !== 'expanded') return false;
  const { output } = source;
  const listText = ({ outcome: one }: ModuleRecord): string =>
    canonical([one?.values[output], one?.values[typesName(output)], one?.files?.[output]]);
  return pairs(template.run, other, source.module).some(
    ([ours, theirs]) =>
      ours.acceptedFence !== theirs.acceptedFence &&
      (theirs.outcome?.valuesCut === true || listText(ours) !== listText(theirs)),
  );
}

function take(
  state: CellState,
  module: ModuleRecord,
  theirs: ModuleRecord,
  events: CellEvent[],
): void {
  const { phase, outcome, acceptedFence, nodeId, startedAt, cacheKey } = theirs;
  supersedeClaims(state, module, events);
  if (outcome !== null)
    setOutcome(state, module, outcome, valuesBytes(outcome) - valuesBytes(module.outcome));
  if (outcome?.files !== undefined) keepHolders(state, module, theirs.holders);
  const attempt = Math.max(module.attempt, theirs.attempt);
  const failures = Math.max(module.failures, theirs.failures);
  Object.assign(editModule(state, module), { acceptedFence, nodeId, startedAt, attempt, failures });
  if (cacheKey !== '' && phase === 'succeeded' && !state.cache.has(cacheKey))
    giveKey(state, module, cacheKey);
  const note = specOf(module).effectful ? '' : sentence('ranElsewhere');
  endModule(state, module, phase, phase === 'failed' ? theirs : note, events);
}

/** Copies the successes that the run could not use, and the execution history, into `own`. */
export function keepResults(
  state: CellState,
  own: RunRecord,
  other: RunRecord,
  spec: RunSpec,
  events: CellEvent[],
): void {
  const same = new Set<number>();
  const used = usedResults(other, spec);
  for (const at of topologicalOrder(own.spec.modules)) {
    const differs = (need: number): boolean => !same.has(need);
    const hasOtherInputs =
      own.spec.modules[at]!.wait === undefined
        ? dependsOnAny(own, spec, at, differs)
        : () => [...ancestorsOf(own.modules[at]!)].some(differs);
    const nodes = begunNodes(other, at);
    if (nodes !== undefined && !own.expansions.has(at))
      addEndedItems(state, own.modules[at]!, nodes.length, nodes);
    for (const theirs of new Set([...producersOf(other, at), other.modules[at]!])) {
      const sameInputs = !hasOtherInputs(ownRecord(own, theirs));
      const result = resultOf(theirs, sameInputs && !isOutdated(theirs));
      const changed = result === undefined ? undefined : keepResult(state, own, result);
      if (changed !== undefined) keepPinsOf(state, changed, other);
      if (changed !== undefined && !own.summary) events.push(moduleEvent(state, changed));
    }
    warnOfUsedResult(state, own.modules[at]!, other.modules[at]!, used);
    for (const [module, theirs] of pairs(own, other, at)) {
      if (hasSeparateRows(own, spec, at)) warnOfUsedResult(state, module, theirs, used);
      keepDelivery(state, module, theirs);
      doubtPublication(state, module);
      noteIfRanTwice(state, module, theirs);
      warnIfSkipHidesFailure(state, module, theirs);
      mergeHistory(state, module, theirs);
    }
    warnOfDiscardedItems(state, own.modules[at]!, other);
    warnOfLeftOutNodes(state, own.modules[at]!, other);
    addSameResults(same, own, other, spec, at);
  }
  for (const result of other.deferred?.values() ?? [])
    keepResult(state, own, { ...result, sameInputs: false });
}

function noteIfRanTwice(state: CellState, module: ModuleRecord, theirs: ModuleRecord): void {
  if ([module, theirs].some((one) => one.phase !== 'succeeded' || one.reusedFrom !== 0)) return;
  if (theirs.nodeId === module.nodeId && theirs.acceptedFence === module.acceptedFence) return;
  if (hasNoteCode(module, 'usedResultDiscarded')) return;
  const node = state.nodeNames.get(theirs.nodeId as NodeId) ?? fallbackName(theirs.nodeId);
  setNote(state, module, sentence('ranTwice', { node }));
}

/** A run that has succeeded without a node stays so, even if the node has failed on its own side. */
function warnIfSkipHidesFailure(state: CellState, item: ModuleRecord, theirs: ModuleRecord): void {
  if (!isSkippedOffline(item) || theirs.phase !== 'failed' || isUnreached(theirs)) return;
  const warning = sentence('nodeFailedElsewhere', { node: nodeOfItem(item)!.name });
  setNote(state, item, { note: sentence('warning', { warning }), noteCodes: item.noteCodes });
}

/** Fails a run in which an unfinished module needs values that a finished record no longer had. */
export function failIfValuesDropped(state: CellState, run: RunRecord, events: CellEvent[]): void {
  if (run.summary || (run.flow?.ending ?? null) !== null) return;
  for (const position of run.spec.modules.keys()) {
    const dropped = producersOf(run, position).find(({ outcome }) => outcome?.valuesCut === true);
    const child = dropped && childrenOf(run, position).find(({ phase }) => !isFinal(phase));
    if (dropped === undefined || child === undefined) continue;
    const names = { module: moduleName(child), input: moduleName(dropped) };
    return failRun(state, run, sentence('valuesDroppedElsewhere', names), events);
  }
}
