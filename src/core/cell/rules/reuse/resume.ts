/**
 * Finds the results that a run with `resumes` takes from the earlier run. The submitter has listed
 * the modules whose definitions are unchanged. Their inputs are compared here once they are ready,
 * because a dependency that runs again may or may not produce the same outputs.
 */
import type { ImagePin } from '../../../../records/image-pin.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { namesOfModule } from '../../../../upgrade/state/legacy-names.ts';
import type { ResumedModule, Resumes } from '../../../../records/run.ts';
import { imagesUsedBy, isMixed, isSameName, usesPins } from '../../images/pins.ts';
import { outputsReadIndex } from '../../spec/files/item-files.ts';
import type { ModuleSpec } from '../../spec/types.ts';
import { supports } from '../../spec/level.ts';
import { hasNoteCode } from '../../state/notes/note-codes.ts';
import { findRun, specOf } from '../../state/accessors.ts';
import { isOnlyList, itemKey, itemKeysOf, producersOf, expansionOf } from '../../state/foreach.ts';
import { inputsHashOfModule } from '../../state/inputs.ts';
import {
  isRunFinal,
  type CellState,
  type Expansion,
  type ModuleRecord,
  type RunRecord,
} from '../../state/state.ts';
import { seesItsPlace } from '../../../../upgrade/state/cache/legacy-key.ts';
import { isUnreusable } from '../partitions/foreign-results.ts';
import { ancestorsOf } from '../../waits/status.ts';
import { isRepeated } from '../../cache/bypass.ts';
import { nodeOfItem, nodesOf } from '../../state/lists/node-lists.ts';
import { matchingItems } from '../../state/lists/matching-items.ts';
import { gathersNeed, isRowNeed } from '../../state/lists/same-row.ts';
import { gathersRows, matchingIndexes, rowsOfGroups } from '../../spec/lists/groups.ts';
import { executedConversions } from '../../spec/lists/cell-conversions.ts';
import { booleanColumnsOf } from '../../state/lists/boolean-columns.ts';
import { faultsBeforeStage } from '../../state/lists/earlier-faults.ts';
import { failedFilesNeeds } from '../../state/failed-files/rule.ts';
import { outputsText } from '../../state/outputs-text.ts';

/**
 * The earlier success of a module. It is `unusable` if there was one, or may have been one, that
 * cannot be reused; and undefined if there was none.
 */
export type EarlierResult = ModuleRecord | 'unusable' | undefined;

const entriesByModule = new WeakMap<Resumes, ReadonlyMap<number, ResumedModule>>();

export function entryOf({ run, template }: ModuleRecord): ResumedModule | undefined {
  const { resumes } = run.spec;
  if (resumes === undefined) return undefined;
  const entries = getOrCreate(
    entriesByModule,
    resumes,
    () => new Map(resumes.modules.map((entry) => [entry.module, entry])),
  );
  return entries.get(template);
}

/** Whether the submitter has listed a module as one that may take its earlier result. */
export function isResumed(module: ModuleRecord): boolean {
  return entryOf(module) !== undefined;
}

/**
 * @param module A ready module or item, or a claimed one that has not started.
 * @param images The module's images, once they are known.
 * @param usesIndex Whether an earlier item's position counts. The default is `seesItsPlace`.
 * @param ignoresOtherRows Whether an earlier result depends on only one row of a gathered dependency.
 */
export function earlierResult(
  state: CellState,
  module: ModuleRecord,
  images?: readonly ImagePin[],
  usesIndex?: (source: ModuleRecord) => boolean,
  ignoresOtherRows?: (source: ModuleRecord, need: number) => boolean,
): EarlierResult {
  const entry = entryOf(module);
  // A later generation exists because the files of the previous result were lost.
  if (entry === undefined || module.generation > 1) return undefined;
  // The submitter chooses the earlier run, whose approvers may have agreed to other work.
  if (specOf(module).wait?.approvers !== undefined) return undefined;
  if (module.item !== -1 && entry.items !== undefined && (entry.items[module.item] ?? 0) === 0)
    return undefined;
  const before = findRun(state, module.run.spec.resumes!.run);
  if (
    before === undefined ||
    !isRunFinal(before.phase) ||
    !namesOfModule(specOf(module)).includes(before.spec.modules[entry.earlier]?.name ?? '')
  )
    return 'unusable';
  const comparison = compare(state, module.run.modules[module.template]!, before, entry);
  const producers = before.expansions.get(entry.earlier);
  if ((producers === undefined) !== (module.item === -1)) return undefined;
  const item = module.item === -1 ? 0 : earlierItem(module, entry, comparison);
  if (item === -1 && comparison.isListLost) return 'unusable';
  if (item === -1 || item >= (producers?.count ?? 1)) return undefined;
  const source = before.modules[(producers?.first ?? entry.earlier) + item]!;
  if (source.phase !== 'succeeded') return undefined;
  // A rerun may name single items of an effectful module.
  if (specOf(module).effectful && isRepeated(module.run.spec, module.template, item))
    return undefined;
  const isWhole = source.outcome !== null && source.outcome.valuesCut !== true;
  // The work of a node's item is identified by the node, wherever that is in the list.
  const hasMoved =
    entry.items === undefined &&
    module.item !== -1 &&
    item !== module.item &&
    nodeOfItem(module) === undefined;
  const readsIndex = (spec: ModuleSpec): boolean =>
    usesIndex?.(source) ?? (seesItsPlace(spec) || outputsReadIndex(spec));
  const isSameWork =
    comparison.changedNeeds.every(
      (need) =>
        (isRowNeed(module, need) || ignoresOtherRows?.(source, need) === true) &&
        hasSameRows(state, module, source, need),
    ) &&
    !isUnreusable(source) &&
    !(hasMoved && readsIndex(specOf(module)));
  // An answer is reused only if none of the dependencies ran again, even with equal outputs.
  if (specOf(module).wait !== undefined)
    return isWhole && isSameWork && hasOnlyReusedNeeds(module, before) ? source : undefined;
  if (!isWhole || !(entry.forced || isSameWork)) return 'unusable';
  if (!entry.forced && !specOf(module).effectful && lackedFixedPath(state, source))
    return 'unusable';
  // A new image is no reason to repeat an effect, or to overrule the user.
  if (entry.forced || specOf(module).effectful || !usesPins(specOf(module))) return source;
  return images !== undefined && hadImages(source, images) ? source : undefined;
}

function lackedFixedPath({ level }: CellState, source: ModuleRecord): boolean {
  return supports(level, 'requiredFixedPath') && hasNoteCode(source, 'noFixedPath');
}

/** Whether a succeeded module is known to have run in exactly these images. */
function hadImages({ run, template }: ModuleRecord, images: readonly ImagePin[]): boolean {
  const used = imagesUsedBy(run, template);
  return images.every(
    (image) =>
      !isMixed(run, image) && used.some((one) => isSameName(one, image) && one.id === image.id),
  );
}

function hasOnlyReusedNeeds(module: ModuleRecord, before: RunRecord): boolean {
  const origins = new Set([before.number, ...before.modules.map(({ reusedFrom }) => reusedFrom)]);
  origins.delete(0);
  return [...ancestorsOf(module)]
    .flatMap((need) => producersOf(module.run, need))
    .every(({ phase, reusedFrom }) => phase === 'skipped' || origins.has(reusedFrom));
}

/** Whether the same rows of a dependency give `row` what they gave the earlier result `source`. */
function hasSameRows(
  state: CellState,
  row: ModuleRecord,
  source: ModuleRecord,
  need: number,
): boolean {
  const before = source.run;
  const names = namesOfModule(row.run.spec.modules[need]!);
  const earlier = specOf(source).needs.find((at) => names.includes(before.spec.modules[at]!.name));
  const expansion = before.expansions.get(earlier ?? -1);
  if (expansion === undefined) return false;
  const needed = before.spec.modules[expansion.template]!;
  if (gathersNeed(row, need) !== gathersRows(specOf(source), needed)) return false;
  const now = matchingItems(row, need);
  if (!now.every((item) => item !== undefined)) return false;
  // If either module had only selected items, a finished run does not record which.
  const positions = hadAllItems(source, expansion)
    ? matchingIndexes(specOf(source), source.item, needed)
    : now.map((item) => earlierPosition(state, item, before));
  const isSame = (position: number, at: number): boolean =>
    position >= 0 &&
    position < expansion.count &&
    hasSameResult(now[at]!, before.modules[expansion.first + position]!);
  return positions.length === now.length && positions.every(isSame);
}

/** Whether the module of an earlier item and its dependency both covered the whole table. */
function hadAllItems(source: ModuleRecord, need: Expansion): boolean {
  const { modules, unplaceable } = source.run.spec;
  const rowCount = ({ template, count }: Expansion): number | undefined => {
    const { groups } = modules[template]!;
    if (groups === undefined) return count;
    return count === rowsOfGroups(groups).size ? groups.ofRows.length : undefined;
  };
  const count = rowCount(need);
  return (
    unplaceable === undefined && count !== undefined && count === rowCount(expansionOf(source))
  );
}

/** Returns the position that a dependency's item had in the earlier run, or -1. */
function earlierPosition(state: CellState, item: ModuleRecord, before: RunRecord): number {
  const entry = entryOf(item);
  if (entry === undefined) return -1;
  return earlierItem(item, entry, compare(state, item.run.modules[item.template]!, before, entry));
}

function hasSameResult(now: ModuleRecord, old: ModuleRecord): boolean {
  if (old.phase !== now.phase) return false;
  if (now.phase === 'skipped') return true;
  const outputs = outputsText(now, () => true);
  // A row that ran again and has no outputs can only matter through its side effects.
  return (
    outputs === outputsText(old, () => true) &&
    (outputs !== '' || now.reusedFrom === (old.reusedFrom || old.run.number))
  );
}

/** Returns the index of the same item in the earlier run, or -1. */
function earlierItem(item: ModuleRecord, entry: ResumedModule, { keys }: Comparison): number {
  if (entry.items !== undefined && nodeOfItem(item) === undefined)
    return entry.items[item.item]! - 1;
  const key = itemKey(item);
  if (keys[item.item] === key) return item.item;
  return getOrCreate(indexesByKeys, keys, () => indexesOf(keys)).get(key) ?? -1;
}

/** Memoises `indexesOf`, which is needed only if an item has moved or is new. */
const indexesByKeys = new WeakMap<readonly string[], ReadonlyMap<string, number>>();

/** Returns the index of each key. That of a repeated key is ambiguous, and so -1. */
function indexesOf(keys: readonly string[]): ReadonlyMap<string, number> {
  const indexes = new Map<string, number>();
  for (const [at, key] of keys.entries()) indexes.set(key, indexes.has(key) ? -1 : at);
  return indexes;
}

interface Comparison {
  /** Identifies the state of the two runs from which the other fields are derived. */
  readonly stamp: string;
  /** The dependencies that give the module something else, or that are compared row by row. */
  readonly changedNeeds: readonly number[];
  /** For a list that a dependency produces, the key of each earlier item. */
  readonly keys: readonly string[];
  /** Whether the earlier run no longer has that list. */
  readonly isListLost: boolean;
}

/** Memoises the comparison of a module that has items or gathers them. */
const comparisons = new WeakMap<ModuleRecord, Comparison>();

function compare(
  state: CellState,
  template: ModuleRecord,
  before: RunRecord,
  entry: ResumedModule,
): Comparison {
  const { run } = template;
  const spec = specOf(template);
  const generations = spec.needs.map((need) => run.modules[need]!.generation);
  // The leader compares a module without items several times between two entries.
  const entryIndex = spec.foreach === undefined ? state.appliedIndex : 0;
  const inputsHash = inputsHashOfModule(state, template);
  const stamp = `${entryIndex} ${before.revision} ${inputsHash} ${generations.join()}`;
  const known = comparisons.get(template);
  if (known?.stamp === stamp) return known;
  const earlierNeeds = new Map(
    before.spec.modules[entry.earlier]!.needs.map((need) => [
      before.spec.modules[need]!.name,
      need,
    ]),
  );
  const earlierOf = (need: number): number | undefined =>
    namesOfModule(run.spec.modules[need]!).flatMap((name) => earlierNeeds.get(name) ?? [])[0];
  const changedNeeds = spec.needs.filter((need) => {
    const earlier = earlierOf(need);
    if (isRowNeed(template, need)) return true;
    return earlier === undefined || !isSameDependency(spec, run, need, before, earlier);
  });
  const nodes = nodesOf(before, entry.earlier)?.map(({ nodeId }) => nodeId);
  const keys = nodes ?? (entry.items === undefined ? earlierKeys(spec, before, earlierOf) : []);
  const count = before.expansions.get(entry.earlier)?.count ?? 0;
  const isListLost = entry.items === undefined && keys.length !== count;
  const comparison = { stamp, changedNeeds, keys: isListLost ? [] : keys, isListLost };
  if (spec.foreach !== undefined || spec.needs.some((need) => run.expansions.has(need)))
    comparisons.set(template, comparison);
  return comparison;
}

function earlierKeys(
  reader: ModuleSpec,
  before: RunRecord,
  earlierOf: (need: number) => number | undefined,
): readonly string[] {
  const source = reader.foreach?.source;
  if (source === undefined || !('module' in source)) return [];
  const module = earlierOf(source.module);
  return module === undefined ? [] : itemKeysOf(before, reader, { ...source, module });
}

/** Whether a dependency gives a module what it gave it in the earlier run, apart from its list. */
function isSameDependency(
  spec: ModuleSpec,
  run: RunRecord,
  need: number,
  before: RunRecord,
  earlier: number,
): boolean {
  const source = spec.foreach?.source;
  const isList = source !== undefined && 'module' in source && source.module === need;
  const isWanted = (output: string): boolean => !isOnlyList(spec, need, output);
  const compared = (producers: readonly ModuleRecord[]): readonly ModuleRecord[] =>
    isList ? producers.filter((producer) => hasOutputs(producer, isWanted)) : producers;
  const now = producersOf(run, need);
  const then = producersOf(before, earlier);
  if (then.some(({ outcome }) => outcome?.valuesCut === true)) return false;
  if (!haveSameOutputs(compared(now), compared(then), isWanted)) return false;
  // Earlier stages are part of the `result` of a stage with independent rows.
  const followsFault = (stage: ModuleRecord): boolean => faultsBeforeStage(stage).length > 0;
  if (followsFault(run.modules[need]!) !== followsFault(before.modules[earlier]!)) return false;
  if (isList) {
    // The files of failures are not compared, because a failed module always runs again.
    const hasFailures = [...now, ...then].some(({ phase }) => phase === 'failed');
    if (hasFailures && failedFilesNeeds(spec).includes(need)) return false;
    // Another row can change whether an unchanged TRUE or FALSE is tested as a boolean.
    const booleansNow = booleanColumnsOf(run, spec);
    const booleansThen = booleanColumnsOf(before, spec, earlier);
    return executedConversions(spec).every(
      ({ column }) => booleansNow.includes(column) === booleansThen.includes(column),
    );
  }
  // A cache hit may stand for other work than the earlier run's.
  const isKept = ({ reusedFrom }: ModuleRecord, old: ModuleRecord): boolean =>
    reusedFrom === (old.reusedFrom || before.number);
  // A clean-up that follows a failure must follow the next attempt too. A dependency that ran again
  // and has no outputs can only matter through its side effects.
  return (
    run.modules[need]!.phase === before.modules[earlier]!.phase &&
    now.every(
      (producer, at) =>
        producer.phase === then[at]!.phase &&
        (producer.phase === 'skipped' ||
          isKept(producer, then[at]!) ||
          hasOutputs(producer, () => true)),
    )
  );
}

function haveSameOutputs(
  first: readonly ModuleRecord[],
  second: readonly ModuleRecord[],
  wanted: (name: string) => boolean,
): boolean {
  const isSame = (a: ModuleRecord, b: ModuleRecord): boolean =>
    haveSameDigest(a, b) || outputsText(a, wanted) === outputsText(b, wanted);
  return first.length === second.length && first.every((one, at) => isSame(one, second[at]!));
}

/** Whether the memoised digests of two items show equal outputs, which saves describing them. */
function haveSameDigest(a: ModuleRecord, b: ModuleRecord): boolean {
  const digest = digestOfItem(a);
  const other = digestOfItem(b);
  return digest !== null && other !== null && digest.every((word, at) => word === other[at]);
}

function digestOfItem({ item, phase, valuesDigest }: ModuleRecord): readonly number[] | null {
  return item !== -1 && phase === 'succeeded' ? valuesDigest : null;
}

/** Whether `outputsText` is not empty. */
function hasOutputs({ phase, outcome }: ModuleRecord, wanted: (name: string) => boolean): boolean {
  if (phase !== 'succeeded' || outcome === null) return false;
  return Object.keys(outcome.values).some(wanted) || Object.keys(outcome.files ?? {}).some(wanted);
}
