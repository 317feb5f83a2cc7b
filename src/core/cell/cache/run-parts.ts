/**
 * Completes the parts of a cache key with what is known only once a module is ready: its item, and
 * what its dependencies produced. A dependency without outputs can matter only through work done
 * elsewhere, such as on a share, so its own parts stand for its result.
 */
import { mayHaveRunOtherCode } from '../job-code/versions.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { Hasher } from '../../lib/hash.ts';
import { jsonText } from '../../lib/json-text.ts';
import { Slice } from '../../lib/slice.ts';
import { LEGACY_FOREACH_ITEMS_MAX } from '../spec/limits.ts';
import { filesOf, filesOfParam } from '../spec/files/files.ts';
import { indexOfItem, requiresOfItems } from '../spec/lists/foreach-spec.ts';
import { openNeeds, specOf } from '../state/accessors.ts';
import { countingNeeds } from '../state/conditions.ts';
import { needEnd } from '../state/dependency-results.ts';
import {
  filesOfNeed,
  hasValues,
  isFiles,
  isOnlyList,
  listedFile,
  producersOf,
  valuesFor,
  itemSource,
} from '../state/foreach.ts';
import { valuesDigestOf } from '../state/inputs.ts';
import type { CellState, ModuleRecord, RunRecord } from '../state/state.ts';
import { CONTEXT_BITS } from './context-bits.ts';
import { hasSameList, isPaired, itemsPairedWith } from './pairs.ts';
import { newPart, part, resourceParts, specParts, type CachePart } from './parts.ts';
import { cacheScope, visibleTrigger } from './scope.ts';
import { imagesUsedBy } from '../images/pins.ts';
import { secretsVersion } from '../secrets/lookup.ts';
import { typedNumbersText, typedJson } from '../../lib/value-types.ts';
import { sameRows } from '../state/lists/matching-items.ts';
import { gathersNeed, isRowNeed, rowEnd, rowValues, sameRow } from '../state/lists/same-row.ts';
import { rowNeeds } from '../spec/lists/rows.ts';
import { own } from '../../lib/own.ts';
import { appliedConversions } from '../spec/lists/cell-conversions.ts';
import { hasSameGroups } from '../spec/lists/groups.ts';
import { booleanColumnsOf } from '../state/lists/boolean-columns.ts';
import { getsFilesOf } from '../state/failed-files/rule.ts';
import { itemText, sorted, filesText, listModules } from './part-texts.ts';

/** Returns the parts that all items of a module have in common. Its dependencies must have ended. */
export function sharedParts(state: CellState, { run, template }: ModuleRecord): CachePart[] {
  const record = run.modules[template]!;
  return [
    ...specParts(run.spec, template),
    ...receivedParts(state, record),
    ...workParts(state, record),
  ];
}

/** Returns the parts for the values, files and results that a module's dependencies give it. */
export function receivedParts(state: CellState, record: ModuleRecord): CachePart[] {
  return [
    ...artifactParts(record),
    ...countingNeeds(specOf(record)).flatMap((need) => dependencyParts(state, record, need)),
    ...orderingParts(record),
  ];
}

/** Returns the parts that can differ between the items of a module, in constant time. */
export function ownParts(state: CellState, module: ModuleRecord): CachePart[] {
  const spec = specOf(module);
  const resources = resourceParts(spec, requiresOfItems(spec.foreach)?.[module.item]);
  if (module.item === -1) return resources;
  const { namesIndex, hidesIndex, isFunction } = cacheScope(module.run.spec, module.template);
  const index = part(
    'index',
    '',
    String(indexOfItem(spec, module.item)),
    namesIndex ? 0 : CONTEXT_BITS.index,
  );
  return [
    part('item', '', itemTextOf(module)),
    ...itemTypeParts(module),
    ...conversionParts(module),
    ...(namesIndex || (isFunction && !hidesIndex) ? [index] : []),
    ...selectedNameParts(module),
    ...resources,
    ...rowParts(module),
    ...pairedParts(state, module),
    ...workParts(state, module),
  ];
}

/** A result with an old key still counts if only the order of its item's keys was lost. */
function itemTypeParts(module: ModuleRecord): CachePart[] {
  if (module.run.spec.keepsTypes !== true || isFiles(specOf(module).foreach!.source)) return [];
  const item = itemSource(module);
  if (item.type !== 'value' || item.types === undefined) return [];
  const { value, types } = item;
  return [
    (typedNumbersText(value, types) === '' ? part : newPart)(
      'item',
      'type',
      typedJson(value, types),
    ),
  ];
}

/** A row whose TRUE or FALSE is tested as a boolean does other work than with the same text. */
function conversionParts(module: ModuleRecord): CachePart[] {
  const { conversions } = cacheScope(module.run.spec, module.template);
  if (conversions.length === 0) return [];
  const item = itemSource(module);
  const columns = booleanColumnsOf(module.run, specOf(module));
  const inEffect = conversions.filter(
    ({ column, isPending }) => !isPending || columns.includes(column),
  );
  const applied = item.type === 'value' ? appliedConversions(inEffect, item.value) : '';
  return applied === '' ? [] : [newPart('item', 'truth value', applied)];
}

/** Identifies the value or file of an item. It is '' for a module that is not an item. */
export function itemTextOf(module: ModuleRecord): string {
  if (module.item === -1) return '';
  // The list of an item that has ended may since have been rebuilt with fewer files.
  if (isFiles(specOf(module).foreach!.source) && listedFile(module) === undefined) return '';
  return itemText(module, cacheScope(module.run.spec, module.template).itemDigests);
}

export function hashParts(parts: readonly CachePart[], hasher = new Hasher()): string {
  for (const { kind, name, text } of parts) hasher.text(kind).text(name).text(text);
  return hasher.hex();
}

function artifactParts(record: ModuleRecord): CachePart[] {
  const { run } = record;
  return filesOf(specOf(record)).inputs.flatMap((input) => {
    if ('param' in input || isRowNeed(record, input.module)) return [];
    const refs = filesOfNeed(run, specOf(record), input);
    // The files of a `foreach` module are laid out differently, even if it has only one item.
    const isGathered = run.spec.modules[input.module]!.foreach !== undefined;
    const hasher = new Hasher().word(isGathered ? 1 : 0).text(input.output);
    hasher.word(run.expansions.has(input.module) ? 1 : 0);
    for (const ref of refs) hasher.text(filesText(ref));
    const files = refs.length === 1 ? refs[0] : undefined;
    return { ...part('input', input.variable, hasher.hex()), ...(files && { files }) };
  });
}

/**
 * Describes a dependency's result. All of its outputs count, even those that the module is not
 * given, unless they grow with the list of the module's items.
 */
function dependencyParts(state: CellState, reader: ModuleRecord, need: number): CachePart[] {
  if (isRowNeed(reader, need)) return [];
  const { run, template } = reader;
  const module = specOf(reader);
  const record = run.modules[need]!;
  const { name, foreach } = specOf(record);
  const { namesValue, isFunction } = cacheScope(run.spec, template);
  const values = (isWanted: (output: string) => boolean): string => {
    const hasher = new Hasher();
    for (const [output, value] of sorted(valuesFor(run, module, need)))
      if (isWanted(output) && !isOnlyList(module, need, output))
        hasher.text(output).text(jsonText(value));
    return hasher.hex();
  };
  const end = part('dependency', name, jsonText(needEnd(run, need)));
  const isList = module.foreach !== undefined && listModules(run.spec).has(need);
  if (isList && (foreach === undefined || isPaired(run.spec, template, need))) {
    // How the other items of a paired dependency ended matters only to a module that looks.
    const hasEnd = foreach === undefined || namesValue('result') || namesValue('outcome');
    const named = [...(hasEnd ? [end] : []), part('dependency', name, values(namesValue))];
    if (!isFunction) return named;
    return [...named, part('dependency', name, end.text + values(() => true), CONTEXT_BITS.needs)];
  }
  // Which values of a failure the module gets depends on `failed-values`.
  const hasFailures = producersOf(run, need).some(({ phase }) => phase !== 'succeeded');
  const whole = valuesDigestOf(state, record).join() + (hasFailures ? values(() => true) : '');
  return [end, (isList ? newPart : part)('dependency', name, whole)];
}

/** Describes how the modules in `after` ended, if the module can find that out. */
function orderingParts(record: ModuleRecord): CachePart[] {
  const { run, template } = record;
  const { namesValue, isFunction } = cacheScope(run.spec, template);
  const isNamed = namesValue('result') || namesValue('outcome');
  if (!isNamed && !isFunction) return [];
  const unless = isNamed ? 0 : CONTEXT_BITS.needs;
  return (specOf(record).after ?? []).map((need) =>
    newPart('dependency', run.spec.modules[need]!.name, jsonText(needEnd(run, need)), unless),
  );
}

/** Describes what a row or group is given by the same rows of its dependencies. */
function rowParts(row: ModuleRecord): CachePart[] {
  const { spec } = row.run;
  const needs = rowNeeds(spec, row.template);
  if (needs.length === 0) return [];
  const inputs = filesOf(specOf(row)).inputs.flatMap((input, at) => {
    if ('param' in input || !needs.includes(input.module)) return [];
    if (gathersNeed(row, input.module)) {
      const refs = sameRows(row, input.module)
        .filter((other) => getsFilesOf(specOf(row), other))
        .flatMap(({ outcome }) => own(outcome?.files, input.output) ?? []);
      return newPart('input', input.variable, jsonText([at, input.output, refs.map(filesText)]));
    }
    const files = own(sameRow(row, input.module)?.outcome?.files, input.output);
    const text = jsonText([at, input.output, files ? filesText(files) : null]);
    return { ...newPart('input', input.variable, text), ...(files && { files }) };
  });
  const results = needs.map((need) =>
    newPart(
      'dependency',
      spec.modules[need]!.name,
      jsonText([rowEnd(row, need), rowValues(row, need)]),
    ),
  );
  return [...inputs, ...results];
}

const pairedNeeds = new WeakMap<ModuleRecord, readonly number[]>();

function pairedItems(item: ModuleRecord): ModuleRecord[] {
  const { run, template } = item;
  const record = run.modules[template]!;
  let needs = pairedNeeds.get(record);
  needs ??= countingNeeds(specOf(item)).filter((need) => isPaired(run.spec, template, need));
  pairedNeeds.set(record, needs);
  return needs.flatMap((need) => itemsPairedWith(item, need));
}

/** Describes what the dependencies' items for the same thing reported, such as a checksum. */
function pairedParts(state: CellState, item: ModuleRecord): CachePart[] {
  const module = specOf(item);
  return pairedItems(item).flatMap((other) => {
    const { name } = specOf(other);
    if (hasSameList(module, specOf(other)))
      return newPart('dependency', name, valuesDigestOf(state, other).join());
    // The files of a producer are left out, because they include those of other items.
    const values = sorted(other.outcome?.values ?? {}).filter(
      ([output]) => !isOnlyList(module, other.template, output),
    );
    return values.length === 0 ? [] : newPart('dependency', name, jsonText(values));
  });
}

/** Returns the dependencies without outputs that an item has to itself, or that a module has. */
export function silentNeeds(record: ModuleRecord): ModuleRecord[] {
  const { run, template, item } = record;
  const needs =
    item === -1
      ? countingNeeds(specOf(record))
          .filter((need) => !isPaired(run.spec, template, need))
          .flatMap((need) => producersOf(run, need))
      : pairedItems(record);
  return needs.filter(
    (need) =>
      (need.phase === 'succeeded' || need.phase === 'failed') &&
      !hasValues(need) &&
      Object.values(need.outcome?.files ?? {}).every(({ count }) => count === 0),
  );
}

function workParts(state: CellState, record: ModuleRecord): CachePart[] {
  const needs = silentNeeds(record);
  if (needs.length === 0) return [];
  const { digests } = addWork(state, record.run, [...needs], new Slice(Infinity));
  return needs.map((need) => {
    const isSameItem =
      record.item !== -1 &&
      hasSameList(specOf(record), specOf(need)) &&
      hasSameGroups(specOf(record), specOf(need));
    const item = isSameItem || openNeeds(need) !== 0 ? '' : workItemText(need);
    return newWorkPart(specOf(need).name, digests.get(need)! + item);
  });
}

const groupDigests = new WeakMap<ModuleRecord, string>();

/** Identifies the item of a dependency. A group is hashed once, because all its rows may need it. */
function workItemText(need: ModuleRecord): string {
  if (specOf(need).groups === undefined) return itemTextOf(need);
  return getOrCreate(groupDigests, need, () => new Hasher().text(itemTextOf(need)).hex());
}

function newWorkPart(name: string, text: string): CachePart {
  return Object.assign(newPart('dependency', name, text), { isWork: true });
}

/** The digests of what ended modules were given, apart from their items. */
interface Works {
  readonly remade: number;
  readonly digests: Map<ModuleRecord, string>;
  /** For each module that `prepareWork` has begun, the dependencies that are still to be done. */
  readonly pending: Map<ModuleRecord, ModuleRecord[]>;
}

/** Memoises the digests until a module of the run is executed again. */
const works = new WeakMap<RunRecord, Works>();
/** The cost of one digest, in `Slice` steps. */
const WORK_STEPS = 300;

function worksOf(run: RunRecord): Works {
  if (works.get(run)?.remade !== run.remade)
    works.set(run, { remade: run.remade, digests: new Map(), pending: new Map() });
  return works.get(run)!;
}

/**
 * Continues to compute what a module's key needs from its dependencies without outputs. For a long
 * list of such items, that would take seconds in one piece.
 * @returns Whether the key can now be computed quickly.
 */
export function prepareWork(state: CellState, module: ModuleRecord, slice: Slice): boolean {
  const { run, template } = module;
  const record = run.modules[template]!;
  if (run.modules.length <= LEGACY_FOREACH_ITEMS_MAX || openNeeds(record) !== 0) return true;
  const stack = getOrCreate(worksOf(run).pending, record, () => silentNeeds(record));
  addWork(state, run, stack, slice);
  return stack.length === 0;
}

/** Computes the digests of the modules in `stack`, and removes them, until the slice is used up. */
function addWork(state: CellState, run: RunRecord, stack: ModuleRecord[], slice: Slice): Works {
  const known = worksOf(run);
  const { digests } = known;
  // A chain of dependencies can be too long for recursion, so its far end is computed first.
  for (let record; (record = stack.at(-1));) {
    if (digests.has(record)) stack.pop();
    else if (slice.over) break;
    else if (isWorkUnknown(record)) digests.set(record, `${run.runId} ${run.remade}`);
    else {
      const template = run.modules[record.template]!;
      const first = [...silentNeeds(record), ...(record === template ? [] : [template])];
      const missing = first.filter((other) => !digests.has(other));
      for (const other of missing) stack.push(other);
      if (missing.length > 0) continue;
      const parts = [
        ...(record === template ? sharedParts(state, record) : []),
        ...ownParts(state, record),
      ];
      const hasher = new Hasher().text(digests.get(template) ?? surroundingsOf(state, template));
      digests.set(record, hashParts(parts.filter(describesWorkOf(record)), hasher));
      slice.spent(WORK_STEPS);
    }
  }
  return known;
}

/** Describes the images, secrets and trigger of an ended module. */
function surroundingsOf(state: CellState, { run, template }: ModuleRecord): string {
  const { secrets = [] } = run.spec.modules[template]!;
  const images = imagesUsedBy(run, template).map(({ id }) => id);
  return jsonText([
    images.sort(),
    secretsVersion(state, secrets),
    visibleTrigger(run.spec, template) ?? null,
  ]);
}

/** Whether a module's result may have been made from something else than its parts describe. */
function isWorkUnknown(record: ModuleRecord): boolean {
  const { run, template, reusedFrom } = record;
  const { resumes } = run.spec;
  if (openNeeds(record) !== 0 || record.outcome?.inputsDiffered === true) return true;
  if (mayHaveRunOtherCode(run, record.acceptedFence)) return true;
  if (reusedFrom === 0) return false;
  // A rerun of a job may have newer code than the results that it has taken over.
  if (run.rerunOfId !== '' && run.spec.occasion?.code && record.cacheKey === '') return true;
  // Resumes and reruns take results over without comparing secrets.
  const takesOver = resumes !== undefined || run.rerunOfId !== '';
  if (takesOver && specOf(record).secrets !== undefined && record.cacheKey === '') return true;
  if (resumes === undefined) return false;
  let outdated = outdatedModules.get(run);
  outdated ??= new Set([
    ...(resumes.stale?.oldSource ?? []),
    ...(resumes.stale?.oldParams ?? []),
    // A file parameter that a module does not refer to is not part of its work.
    ...(resumes.stale?.ignored ?? []).flatMap(({ kind, name, modules }) =>
      kind === 'parameter' && filesOfParam(run.spec.params, name) !== undefined ? [] : modules,
    ),
    ...resumes.modules.filter(({ forced }) => forced).map(({ module }) => module),
  ]);
  outdatedModules.set(run, outdated);
  return outdated.has(template);
}

const outdatedModules = new WeakMap<RunRecord, ReadonlySet<number>>();

/** Leaves out the item, and the position and file parameters that a module does not refer to. */
function describesWorkOf({ run, template }: ModuleRecord): (part: CachePart) => boolean {
  const { namesParam } = cacheScope(run.spec, template);
  return ({ kind, name, unless }) =>
    kind === 'parameter'
      ? namesParam(name) || filesOfParam(run.spec.params, name) === undefined
      : kind !== 'item' && unless !== CONTEXT_BITS.index;
}

/** The name of an item that `--only` selected has its position in the run, and not its index. */
function selectedNameParts(module: ModuleRecord): CachePart[] {
  const { run, template, item } = module;
  if (indexOfItem(specOf(module), item) === item) return [];
  const { namesModule, hidesIndex, isFunction } = cacheScope(run.spec, template);
  if (hidesIndex || !(namesModule || isFunction)) return [];
  return [part('name', 'item', String(item), namesModule ? 0 : CONTEXT_BITS.names)];
}
