/**
 * Fills the memos that a run with a long list will need, in slices. Without this, the entry that
 * gathers the items or ends the run would compute them in one turn. The memos are derived, so the
 * state is the same whether or not this has run.
 */
import type { RunNumber } from '../../../lib/ids.ts';
import { own } from '../../../lib/own.ts';
import { Slice, STEPS_PER_SLICE } from '../../../lib/slice.ts';
import { isOpaque, opaqueFormOf } from '../../../lib/values/opaque-json.ts';
import type { CellEvent } from '../../spec/types.ts';
import { findRun, specOf } from '../accessors.ts';
import { itemSource, producersOf } from '../foreach.ts';
import { prepareInputsHash, prepareItemDigests, valuesDigestOf } from '../inputs.ts';
import { prepareItemNames } from '../names/item-names.ts';
import { moduleAt, type CellState, type ModuleRecord, type RunRecord } from '../state.ts';

/** The memos of a shorter list take only a few milliseconds. */
const LONG_LIST_ITEMS = 2000;
/** The same holds for a list whose JSON text has fewer characters than this. */
const LARGE_LIST_LENGTH = 256 * 1024;
/** The steps that `prepareItemNames` counts for an item, whatever its size. */
const NAME_STEPS = 20;
/** The number of characters of a value that take one step to name. */
const NAME_LENGTH_PER_STEP = 4;

export interface ModulePlace {
  readonly run: RunNumber;
  readonly module: number;
}

/** Returns the modules that these events have started, and that have or gather a long list. */
export function startedWithLongLists(
  state: CellState,
  events: readonly CellEvent[],
): ModulePlace[] {
  const places: ModulePlace[] = [];
  for (const event of events) {
    // The first modules of a run become ready without events of their own.
    if (event.type === 'runSubmitted' || event.type === 'runAdopted')
      for (const place of placesIn(state.runs.get(event.run))) places.push(place);
    if (event.type !== 'expanded' && (event.type !== 'module' || event.phase !== 'ready')) continue;
    const module = moduleAt(state, event.run, event.module);
    if (module !== undefined && usesLongList(module)) places.push(event);
  }
  return places;
}

/** Returns the same for a state that was restored without events. */
export function allWithLongLists({ runs }: CellState): ModulePlace[] {
  return [...runs.values()].flatMap(placesIn);
}

function placesIn(run: RunRecord | undefined): ModulePlace[] {
  if (run === undefined || run.summary || run.expansions.size === 0) return [];
  return run.modules
    .slice(0, run.spec.modules.length)
    .filter(usesLongList)
    .map(({ index }) => ({ run: run.number, module: index }));
}

function usesLongList(module: ModuleRecord): boolean {
  const { run, item, index } = module;
  if (item !== -1) return false;
  if (hasLargeItems(module)) return true;
  if (run.modules.length < LONG_LIST_ITEMS) return false;
  return isLong(module, index) || specOf(module).needs.some((need) => isLong(module, need));
}

/** Whether the module at `position` in the same run has a long list. */
export function isLong({ run }: ModuleRecord, position: number): boolean {
  return (run.expansions.get(position)?.count ?? 0) >= LONG_LIST_ITEMS;
}

/** Whether a `foreach` module has few items, but with large values. */
function hasLargeItems(module: ModuleRecord): boolean {
  const isExpanded = module.run.expansions.has(module.index);
  return isExpanded && !isLong(module, module.index) && listLength(module) >= LARGE_LIST_LENGTH;
}

/** Returns the number of characters in the large values that a module's list is made of. */
function listLength(module: ModuleRecord): number {
  const source = specOf(module).foreach?.source;
  if (source?.type !== 'value') return 0;
  let length = 0;
  for (const { outcome } of producersOf(module.run, source.module)) {
    const value = own(outcome?.values, source.output);
    if (isOpaque(value)) length += value.text.length;
  }
  return length;
}

/** Parses and names large items, a few in each turn. */
function* prepareLargeItems(module: ModuleRecord, slice: Slice): Generator<undefined, void> {
  const items = producersOf(module.run, module.index);
  const stepsPerItem = listLength(module) / items.length / NAME_LENGTH_PER_STEP;
  for (const item of items) {
    const source = itemSource(item);
    const value = source.type === 'value' ? source.value : null;
    // Reading the sorted text memoises it.
    if (typeof value === 'object' && value !== null) void opaqueFormOf(value)?.sorted;
    if (slice.spent(stepsPerItem)) yield undefined;
  }
  const steps = STEPS_PER_SLICE / (1 + stepsPerItem / NAME_STEPS);
  const short = new Slice(steps);
  for (const _ of prepareItemNames(module, short)) {
    slice.refill(0);
    yield undefined;
    short.refill(steps);
  }
}

/** Whether a module or an item has dependants. */
function isGathered({ run: { childStart }, template }: ModuleRecord): boolean {
  return childStart[template + 1]! > childStart[template]!;
}

/** Returns the same module in the run that its run resumes, with which it will be compared. */
function earlierLists(state: CellState, module: ModuleRecord): ModuleRecord[] {
  const { resumes } = module.run.spec;
  const before = resumes && findRun(state, resumes.run);
  return Array.from(before?.expansions.keys() ?? [], (at) => before!.modules[at]!).filter(
    (earlier) => specOf(earlier).name === specOf(module).name,
  );
}

/**
 * Computes the digests of the items of long lists that have just succeeded. The leader may need
 * them all in the turn in which the last item ends.
 */
export function digestSucceededItems(state: CellState, events: readonly CellEvent[]): void {
  for (const event of events) {
    if (event.type !== 'module' || event.phase !== 'succeeded') continue;
    const item = moduleAt(state, event.run, event.module);
    if (item?.phase !== 'succeeded' || item.item === -1 || item.run.summary) continue;
    if (isLong(item, item.template) && isGathered(item)) valuesDigestOf(state, item);
  }
}

/** No entry may be applied until the generator has finished. */
export function* prepareLongLists(
  state: CellState,
  places: readonly ModulePlace[],
  slice: Slice,
): Generator<undefined, void> {
  for (const place of places) {
    const module = moduleAt(state, place.run, place.module);
    if (module === undefined || module.run.summary) continue;
    if (isLong(module, module.index)) {
      // The end of the run stores the encoded spec, and the encoder remembers its results.
      if (slice.spent(state.hooks.encodeSubmit(module.run.spec, state.level).length))
        yield undefined;
      yield* prepareItemNames(module, slice);
      for (const list of isGathered(module) ? [module, ...earlierLists(state, module)] : [])
        yield* prepareItemDigests(state, list, slice);
    }
    if (hasLargeItems(module)) yield* prepareLargeItems(module, slice);
    if (module.phase !== 'waiting') yield* prepareInputsHash(state, module, slice);
  }
}
