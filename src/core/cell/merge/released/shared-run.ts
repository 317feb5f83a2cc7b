/**
 * Combines the progress of a run that continued in two cells. A module that finished in the other
 * cell counts here if it had the same inputs, just like a late result from a node that was
 * unreachable.
 */
import { jsonText } from '../../../lib/json-text.ts';
import type { NodeId } from '../../../lib/ids.ts';
import { supports } from '../../spec/level.ts';
import { childrenOf, liveFences, moduleName, specOf } from '../../state/accessors.ts';
import { giveKey } from '../../rules/reuse/cache.ts';
import { reserveForNode, wasRunning } from '../../rules/partitions/carried-claims.ts';
import { keepHolders } from '../../state/files/copies.ts';
import { endModule, expandAs, failList, failRun, moduleEvent } from '../../rules/finish.ts';
import { isOutdated } from '../../rules/partitions/foreign-results.ts';
import { valuesBytes } from '../../rules/summary.ts';
import { itemsOf, producersOf } from '../../state/foreach.ts';
import { dropClaim, editModule, keepPast, setOutcome } from '../../state/mutate.ts';
import { topologicalOrder } from '../../spec/needs.ts';
import {
  isFinal,
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../state/state.ts';
import type { CellEvent } from '../../spec/types.ts';
import { sentence } from '../../spec/sentences.ts';
import { isApproval, waitsOf } from '../../waits/status.ts';
import { failIfBypassed, takeWait } from './waits.ts';
import { requeueClaim } from '../../rules/executions/attempts.ts';
import { fallbackName } from '../../../lib/worker-ids.ts';
import { valuesKey } from '../../state/packs/refs.ts';
import { typesName } from '../../../lib/value-types.ts';

export function takeResults(
  state: CellState,
  own: RunRecord,
  other: RunRecord,
  events: CellEvent[],
): void {
  const order = own.waves === null ? topologicalOrder(own.spec.modules) : own.waves.list;
  const same = new Map<number, boolean>();
  const isSame = (template: number): boolean => {
    const known = same.get(template);
    if (known !== undefined) return known;
    const answer = sameResults(state, own, other, template);
    same.set(template, answer);
    return answer;
  };
  const settled = settledThere(own, other, order);
  const unanswered = waitsOf(own).filter((module) => isApproval(module) && !isFinal(module.phase));
  for (const template of order) {
    if (isRunFinal(own.phase)) return;
    const isSettled = settled.has(template);
    if (own.spec.modules[template]!.wait !== undefined) {
      const [ours, theirs] = [own.modules[template]!, other.modules[template]!];
      takeWait(state, ours, theirs, { isSame, isSettled }, events);
      same.delete(template);
      continue;
    }
    if (!isSettled && !own.spec.modules[template]!.needs.every(isSame)) continue;
    if (isSettled && mustRunOwnItems(state, own.modules[template]!, other)) continue;
    if (isSettled) takeItems(state, own.modules[template]!, other, events);
    for (const [module, theirs] of pairs(own, other, template)) {
      if (isFinal(module.phase)) noteModuleRanTwice(state, module, theirs);
      else if (hasWorkerLeft(module, theirs)) requeueLeft(state, module, events);
      else if (wasRunning(theirs)) takeClaim(state, module, theirs, events);
      else take(state, module, theirs, isSettled, events);
    }
    same.delete(template);
  }
  for (const approval of unanswered) failIfBypassed(state, approval, other, isSame, events);
}

/**
 * Fails a run in which an unfinished module depends on a result whose output values the other cell
 * dropped when the run ended there. Such a result is imported only because it must not be repeated.
 */
export function failIfValuesDropped(state: CellState, run: RunRecord, events: CellEvent[]): void {
  if (isRunFinal(run.phase) || (run.flow?.ending ?? null) !== null) return;
  for (const position of run.spec.modules.keys()) {
    const dropped = producersOf(run, position).find(({ outcome }) => outcome?.valuesCut === true);
    const child = dropped && childrenOf(run, position).find(({ phase }) => !isFinal(phase));
    if (dropped === undefined || child === undefined) continue;
    const names = { module: moduleName(child), input: moduleName(dropped) };
    return failRun(state, run, sentence('valuesDroppedElsewhere', names), events);
  }
}

/**
 * Gives a `foreach` module the items that it had in the other cell, even if its list is not known
 * here yet.
 */
function takeItems(
  state: CellState,
  template: ModuleRecord,
  other: RunRecord,
  events: CellEvent[],
): void {
  const theirs = other.expansions.get(template.index);
  if (theirs === undefined || theirs.count === 0 || isFinal(template.phase)) return;
  const ours = template.run.expansions.get(template.index);
  if (ours === undefined) {
    const skipped = itemsOf(other, theirs).map(({ phase }) => phase === 'skipped');
    expandAs(state, template, skipped, events);
  } else if (ours.count !== theirs.count && specOf(template).effectful) {
    const message = sentence('listLengthsDiffer', { count: ours.count, other: theirs.count });
    failList(state, template, message, events);
  } else if (specOf(template).effectful && hasOtherList(state, template, other)) {
    failList(state, template, sentence('listsDiffer'), events);
  }
}

/**
 * Whether this cell must run its own `foreach` items, because the other cell's results are for a
 * different list. Always false for effectful items, which must not be repeated.
 */
function mustRunOwnItems(state: CellState, template: ModuleRecord, other: RunRecord): boolean {
  const isExpanded = template.run.expansions.has(template.index);
  return isExpanded && !specOf(template).effectful && hasOtherList(state, template, other);
}

/** Whether the two sides iterate over lists that differ, or that can no longer be compared. */
function hasOtherList(state: CellState, template: ModuleRecord, other: RunRecord): boolean {
  const source = specOf(template).foreach?.source;
  if (!supports(state.level, 'tables') || source === undefined || !('module' in source))
    return false;
  const listText = ({ outcome }: ModuleRecord): string =>
    jsonText(
      JSON.parse(
        JSON.stringify([
          outcome?.values[source.output],
          outcome?.values[typesName(source.output)],
          outcome?.files?.[source.output],
        ]),
      ),
    );
  for (const [ours, theirs] of pairs(template.run, other, source.module)) {
    if (ours.acceptedFence === theirs.acceptedFence) continue;
    if (theirs.outcome?.valuesCut === true || listText(ours) !== listText(theirs)) return true;
  }
  return false;
}

/**
 * Returns the effectful modules that started in the other cell and are unfinished in this one, plus
 * all their dependencies. These modules must not run again, even if their inputs differed between
 * the cells.
 */
function settledThere(
  own: RunRecord,
  other: RunRecord,
  order: ArrayLike<number>,
): ReadonlySet<number> {
  const settled = new Set<number>();
  const { modules } = own.spec;
  for (let at = order.length - 1; at >= 0; at--) {
    const template = order[at]!;
    const isOpen = modules[template]!.effectful && !isFinal(own.modules[template]!.phase);
    if (isOpen && producersOf(other, template).some(hasBegun)) settled.add(template);
    if (settled.has(template)) for (const need of modules[template]!.needs) settled.add(need);
  }
  return settled;
}

function hasBegun(module: ModuleRecord): boolean {
  return hasEnded(module) || wasRunning(module);
}

function hasEnded({ phase }: ModuleRecord): boolean {
  return phase === 'succeeded' || phase === 'failed';
}

/**
 * Yields a module's record in `own` paired with its record in `other`. For a `foreach` module,
 * yields one pair per item.
 */
export function* pairs(
  own: RunRecord,
  other: RunRecord,
  template: number,
): Generator<readonly [ModuleRecord, ModuleRecord]> {
  const ours = own.expansions.get(template);
  const theirs = other.expansions.get(template);
  // A `foreach` module without items never ran, so it has nothing to pair.
  if (
    ours === undefined &&
    theirs === undefined &&
    own.spec.modules[template]!.foreach === undefined
  )
    yield [own.modules[template]!, other.modules[template]!];
  if (ours === undefined || theirs === undefined || ours.count !== theirs.count) return;
  for (let item = 0; item < ours.count; item++)
    yield [own.modules[ours.first + item]!, other.modules[theirs.first + item]!];
}

export function sameResults(
  state: CellState,
  own: RunRecord,
  other: RunRecord,
  template: number,
): boolean {
  const ours = own.modules[template]!;
  const theirs = other.modules[template]!;
  if (!isFinal(ours.phase) || ours.phase !== theirs.phase) return false;
  const sameLength = own.expansions.get(template)?.count === other.expansions.get(template)?.count;
  if (supports(state.level, 'tables') && !sameLength) return false;
  for (const [one, another] of pairs(own, other, template))
    if (one.phase !== another.phase || resultText(one) !== resultText(another)) return false;
  return true;
}

function resultText({ outcome }: ModuleRecord): string {
  const key = outcome === null ? '' : valuesKey(outcome);
  return key === '' ? '' : key + jsonText(JSON.parse(JSON.stringify(outcome?.files ?? null)));
}

function take(
  state: CellState,
  module: ModuleRecord,
  theirs: ModuleRecord,
  isSettled: boolean,
  events: CellEvent[],
): void {
  const { outcome } = theirs;
  const isWhole = outcome !== null && outcome.valuesCut !== true;
  if (isSettled ? !hasEnded(theirs) : theirs.phase !== 'succeeded' || !isWhole) return;
  // An earlier merge may have recorded a result there that was computed from other inputs.
  if (!isSettled && supports(state.level, 'tables') && isOutdated(theirs)) return;
  for (const fence of liveFences(module)) {
    const session = dropClaim(state, module, fence, false);
    keepPast(state, module, fence, 'stopped');
    const { run, index } = module;
    events.push({
      type: 'claimEnded',
      run: run.number,
      module: index,
      fence,
      session,
      why: 'superseded',
    });
  }
  if (outcome !== null) setOutcome(state, module, outcome, valuesBytes(outcome));
  if (outcome?.files !== undefined) keepHolders(state, module, theirs.holders);
  const writable = editModule(state, module);
  writable.acceptedFence = theirs.acceptedFence;
  writable.nodeId = theirs.nodeId;
  writable.startedAt = theirs.startedAt;
  if (theirs.cacheKey !== '' && theirs.phase === 'succeeded' && !state.cache.has(theirs.cacheKey))
    giveKey(state, module, theirs.cacheKey);
  const note = theirs.phase === 'failed' ? theirs.note : specOf(module).effectful ? '' : elsewhere;
  endModule(state, module, theirs.phase, note, events);
}

/**
 * Reserves a module for the node that is running it in the other cell, unless this cell has claimed
 * the module since. See `carried-claims.ts`.
 */
function takeClaim(
  state: CellState,
  module: ModuleRecord,
  theirs: ModuleRecord,
  events: CellEvent[],
): void {
  const { fence, nodeId, startedAt, attempt, generation } = theirs;
  if (module.session !== 0 || module.fence > fence || module.generation !== generation) return;
  if (module.countedFence === fence) return;
  // A worker's claim that was released there never reached the worker.
  const isReleased = theirs.past.some((one) => one.fence === fence && one.end !== 'lost');
  if (theirs.workerClaim !== null && isReleased) return;
  Object.assign(editModule(state, module), {
    fence,
    nodeId,
    startedAt,
    attempt,
    workerClaim: theirs.workerClaim,
  });
  reserveForNode(state, module);
  events.push(moduleEvent(state, module));
}

/**
 * Whether the claim of an HTTP worker, which this cell still counts on, has failed or was released
 * in the other cell. Unlike a node, the worker will not report that again.
 */
function hasWorkerLeft(module: ModuleRecord, theirs: ModuleRecord): boolean {
  const { workerClaim, fence, countedFence } = module;
  if (workerClaim === null || countedFence === fence || theirs.phase === 'succeeded') return false;
  if (wasRunning(theirs) && theirs.fence !== fence) return false;
  return (
    theirs.countedFence === fence ||
    theirs.past.some((one) => one.fence === fence && one.end !== 'lost')
  );
}

function requeueLeft(state: CellState, module: ModuleRecord, events: CellEvent[]): void {
  dropClaim(state, module, module.fence, true);
  Object.assign(editModule(state, module), { countedFence: module.fence, notBefore: 0 });
  requeueClaim(state, module, '', events);
}

const elsewhere = sentence('ranElsewhere');

/**
 * Adds a note to a module that succeeded on both sides of a partition. This cell's result is kept.
 */
export function noteModuleRanTwice(
  state: CellState,
  module: ModuleRecord,
  theirs: ModuleRecord,
): void {
  if (module.phase !== 'succeeded' || theirs.phase !== 'succeeded') return;
  if (theirs.nodeId === module.nodeId && theirs.acceptedFence === module.acceptedFence) return;
  if (theirs.reusedFrom !== 0 || module.reusedFrom !== 0) return;
  const name = state.nodeNames.get(theirs.nodeId as NodeId) ?? fallbackName(theirs.nodeId);
  editModule(state, module).note = sentence('ranTwice', { node: name });
}
