/**
 * Run-time fan-out. A module with `foreach` is a single module in the spec, called the template.
 * Once its dependencies have succeeded, its list is known, and each item becomes a module of the
 * run with its own claim, retries and result. The template finishes only when all items have ended,
 * and its dependants wait for the template.
 */
import { assert } from '../../lib/assert.ts';
import { Hasher } from '../../lib/hash.ts';
import { jsonText } from '../../lib/json-text.ts';
import type { NodeId, RunNumber } from '../../lib/ids.ts';
import { mapInSlices, runToCompletion, type Slice } from '../../lib/slice.ts';
import { own } from '../../lib/own.ts';
import { specOf } from './accessors.ts';
import { namesIn, pathsIn } from '../spec/files/file-names.ts';
import { contentText, filesOfParam } from '../spec/files/files.ts';
import { DIGEST_BYTES, FOREACH_ITEMS_MAX } from '../spec/limits.ts';
import { pinnedTo, type Requirement } from '../spec/matching.ts';
import { newModule, internRequirement } from './run-record.ts';
import {
  isFinal,
  type Expansion,
  type ListedNode,
  type ModuleRecord,
  type RunRecord,
} from './state.ts';
import {
  requiresOfItems,
  type ForeachSource,
  type ForeachSpec,
} from '../spec/lists/foreach-spec.ts';
import type { FilesRef, Limit, ModuleSpec, Outcome } from '../spec/types.ts';
import { ownKey } from '../spec/policy.ts';
import { sentence } from '../spec/sentences.ts';
import { getsFilesOf, takesFailedFiles } from './failed-files/rule.ts';
import { omitsFailedValues } from './failed-values/rule.ts';
import { getsTypes } from '../spec/python-number-types.ts';
import { typedNumbersText, typesName, withoutTypes, rowsName } from '../../lib/value-types.ts';
import {
  isProblem,
  listFor,
  outputItem,
  valueAt,
  type ListProblem,
  type ValueItem,
  type ValueSource,
} from './lists/value-lists.ts';
import { nodeOfItem } from './lists/node-lists.ts';
import type { OutputValue } from '../../lib/values/opaque-json.ts';
import { heldList } from '../../lib/values/output-values.ts';
import { countAwaitedRows } from './lists/row-waits.ts';

/** The content of one item: a value, or the file at `position` in an output. */
export type ItemSource =
  | ValueItem
  | { readonly type: 'file'; readonly files: FilesRef; readonly position: number };

/**
 * Returns the modules that produce a dependency's results: the module itself, or its items in
 * order.
 */
export function producersOf(run: RunRecord, position: number): readonly ModuleRecord[] {
  const expansion = run.expansions.get(position);
  return expansion === undefined
    ? run.modules.slice(position, position + 1)
    : itemsOf(run, expansion);
}

export function itemsOf(
  { modules }: RunRecord,
  { first, count }: Expansion,
): readonly ModuleRecord[] {
  return modules.slice(first, first + count);
}

/** Memoises `contributorsOf` by the outcome of the `foreach` module. */
const contributorsByOutcome = new WeakMap<Outcome, readonly ModuleRecord[]>();

/**
 * Returns the modules that contribute a dependency's artifacts: the module itself, or its items.
 * Failed, skipped and cancelled modules are omitted.
 */
function contributorsOf(run: RunRecord, position: number): readonly ModuleRecord[] {
  if (run.flow === null) return producersOf(run, position);
  const { outcome } = run.modules[position]!;
  const known = outcome === null ? undefined : contributorsByOutcome.get(outcome);
  if (known !== undefined) return known;
  const givers = producersOf(run, position).filter(mayContribute);
  if (outcome !== null) contributorsByOutcome.set(outcome, givers);
  return givers;
}

/** Returns `contributorsOf(run, position)[at]`, without building the list where possible. */
function contributorAt(run: RunRecord, position: number, at: number): ModuleRecord | undefined {
  return run.flow === null
    ? run.modules[(run.expansions.get(position)?.first ?? position) + at]
    : contributorsOf(run, position)[at];
}

/**
 * Whether a module has outputs or may still produce them, for example because it is running again.
 */
function mayContribute({ phase }: ModuleRecord): boolean {
  return phase === 'succeeded' || !isFinal(phase);
}

export function hasValues({ outcome }: ModuleRecord): boolean {
  return Object.keys(outcome?.values ?? {}).length > 0;
}

/** Memoises `settersOf` by the outcome of the `foreach` module, and by output. */
const settersByOutcome = new WeakMap<Outcome, Map<string, readonly ModuleRecord[]>>();

/**
 * Returns the items of a `foreach` dependency that supply a list of values: those that succeeded,
 * and, unless `reader` omits them, those that set the output before they failed.
 */
function settersOf(
  run: RunRecord,
  reader: ModuleSpec,
  { module, output }: ValueSource,
): readonly ModuleRecord[] {
  if (omitsFailedValues(run.spec, reader, module)) return contributorsOf(run, module);
  const { outcome } = run.modules[module]!;
  const known = outcome === null ? undefined : settersByOutcome.get(outcome);
  const setters =
    known?.get(output) ??
    producersOf(run, module).filter(
      (item) => mayContribute(item) || own(item.outcome?.values, output) !== undefined,
    );
  if (outcome !== null)
    settersByOutcome.set(
      outcome,
      (known ?? new Map<string, readonly ModuleRecord[]>()).set(output, setters),
    );
  return setters;
}

/**
 * Returns the files that `reader` gets of a dependency's output, with one entry for each module or
 * item that produced it.
 */
export function filesOfNeed(
  run: RunRecord,
  reader: ModuleSpec,
  { module, output }: Pick<ValueSource, 'module' | 'output'>,
): FilesRef[] {
  const givers = takesFailedFiles(reader)
    ? producersOf(run, module).filter((one) => getsFilesOf(reader, one))
    : contributorsOf(run, module);
  return givers.flatMap(({ outcome }) => own(outcome?.files, output) ?? []);
}

/**
 * Memoises `valuesOfNeed` by the outcome of the finished `foreach` module, or by the module if it
 * was cancelled and has no outcome.
 */
const gathered = new WeakMap<Outcome | ModuleRecord, Outcome['values']>();
/** The same for the values of the items that succeeded. */
const gatheredSuccesses = new WeakMap<Outcome | ModuleRecord, Outcome['values']>();

/**
 * Returns the output values of a dependency. For a `foreach` module each value is a list with one
 * entry per item, which is null if the item did not set that output. An item that did not succeed
 * has an entry only if it set some output, and then in every list, so that the lists stay aligned.
 */
export function valuesOfNeed(
  run: RunRecord,
  position: number,
  omitsFailed = false,
): Outcome['values'] {
  const module = run.modules[position]!;
  const { outcome, phase } = module;
  if (!isFinal(phase) || !run.expansions.has(position))
    return omitsFailed && !mayContribute(module) ? {} : (outcome?.values ?? {});
  const known = (omitsFailed ? gatheredSuccesses : gathered).get(outcome ?? module);
  return known ?? runToCompletion((slice) => gatherValues(module, omitsFailed, slice));
}

/** Computes and memoises `valuesOfNeed` for a `foreach` module that has ended. */
export function* gatherValues(
  module: ModuleRecord,
  omitsFailed: boolean,
  slice: Slice,
): Generator<undefined, Outcome['values']> {
  const { run, index, outcome } = module;
  const memo = omitsFailed ? gatheredSuccesses : gathered;
  const known = memo.get(outcome ?? module);
  if (known !== undefined) return known;
  const values = yield* listsOfValues(producersOf(run, index), omitsFailed, slice);
  memo.set(outcome ?? module, values);
  return values;
}

function* listsOfValues(
  all: readonly ModuleRecord[],
  omitsFailed: boolean,
  slice: Slice,
): Generator<undefined, Outcome['values']> {
  const items: ModuleRecord[] = [];
  const names = new Set<string>();
  for (const item of all) {
    if (item.run.flow === null || mayContribute(item) || (!omitsFailed && hasValues(item))) {
      items.push(item);
      for (const name in item.outcome?.values) names.add(name);
    }
    if (slice.spent(1)) yield undefined;
  }
  const lists: [string, OutputValue][] = [];
  for (const name of Array.from(names).sort()) {
    const valueOf = (item: ModuleRecord): OutputValue => own(item.outcome?.values, name) ?? null;
    lists.push([name, heldList(yield* mapInSlices(items, valueOf, 1, slice))]);
    if (slice.spent(items.length)) yield undefined;
  }
  return Object.fromEntries(lists);
}

/** Like `valuesFor`, with lists that cover only some items of the dependency. */
export function valuesOfItems(
  { spec }: RunRecord,
  reader: ModuleSpec,
  position: number,
  items: readonly ModuleRecord[],
): Outcome['values'] {
  const omitsFailed = omitsFailedValues(spec, reader, position);
  const values = runToCompletion((slice) => listsOfValues(items, omitsFailed, slice));
  return getsTypes(spec, reader) ? values : withoutTypes(values);
}

/** Memoises `withoutTypes`, because later steps recognise values by identity. */
const untyped = new WeakMap<Outcome['values'], Outcome['values']>();

/**
 * Returns the output values that `reader` gets from its dependency at `position`.
 * @param from The position of one of its items, to get only that item's values.
 */
export function valuesFor(
  run: RunRecord,
  reader: ModuleSpec,
  position: number,
  from = position,
): Outcome['values'] {
  const omitsFailed = omitsFailedValues(run.spec, reader, position, from === position);
  const values = valuesOfNeed(run, from, omitsFailed);
  if (getsTypes(run.spec, reader)) return values;
  const plain = untyped.get(values) ?? withoutTypes(values);
  if (plain !== values) untyped.set(values, plain);
  return plain;
}

/**
 * Clears the memoised results of a finished `foreach` module. Call it when one of its items gets a
 * different result.
 */
export function forgetGathered(template: ModuleRecord): void {
  const { outcome } = template;
  gathered.delete(outcome ?? template);
  gatheredSuccesses.delete(outcome ?? template);
  if (outcome === null) return;
  contributorsByOutcome.delete(outcome);
  settersByOutcome.delete(outcome);
  startsByOutcome.delete(outcome);
}

/**
 * Returns the number of items of a `foreach` module, or why its list is invalid. The dependencies
 * must have ended. A list of nodes does not follow from the run, so it has no length here.
 * @param max The limit, which is `FOREACH_ITEMS_MAX` for anything that is stored.
 */
export function countItems(
  run: RunRecord,
  module: ModuleSpec,
  max = FOREACH_ITEMS_MAX,
): number | ListProblem {
  const { source } = module.foreach!;
  if (source.type === 'nodes') return { problem: sentence('noMatchingNode') };
  const count = isFiles(source) ? countFiles(run, source) : countValues(run, module, source);
  if (typeof count !== 'number' || count <= max) return count;
  return { problem: sentence('listTooLong', { count, max }) };
}

type FilesSource = Extract<ForeachSource, { type: 'files' | 'param' }>;
type ValuesSource = Extract<ForeachSource, { type: 'list' | 'value' }>;

export function isFiles(source: ForeachSource): source is FilesSource {
  return source.type === 'files' || source.type === 'param';
}

/** The location of one file in a `foreach` list, which may span the outputs of several modules. */
interface ListedFile {
  readonly files: FilesRef;
  readonly position: number;
  /** The concatenated digests of the files, or undefined if their producer reported none. */
  readonly digests: Uint8Array | undefined;
  /** The nodes that store the files, according to the log. */
  readonly holders: readonly NodeId[];
  /** The module that produced the files, or undefined if they were submitted with the run. */
  readonly producer: ModuleRecord | undefined;
}

function countFiles(run: RunRecord, source: FilesSource): number {
  return source.type === 'param'
    ? (filesOfParam(run.spec.params, source.param)?.count ?? 0)
    : startsOf(run, source).at(-1)!;
}

/**
 * Memoises the offset of each producer's files in a list, followed by the list's length. The key is
 * the outcome of the producing module, which is replaced when one of its items runs again.
 */
const startsByOutcome = new WeakMap<Outcome, Map<string, readonly number[]>>();

function startsOf(
  run: RunRecord,
  source: Extract<FilesSource, { type: 'files' }>,
): readonly number[] {
  const outcome = run.modules[source.module]?.outcome ?? null;
  const known = outcome === null ? undefined : startsByOutcome.get(outcome)?.get(source.output);
  if (known !== undefined) return known;
  const starts = [0];
  for (const producer of contributorsOf(run, source.module))
    starts.push(starts.at(-1)! + (own(producer.outcome?.files, source.output)?.count ?? 0));
  if (outcome !== null)
    startsByOutcome.set(
      outcome,
      (startsByOutcome.get(outcome) ?? new Map<string, readonly number[]>()).set(
        source.output,
        starts,
      ),
    );
  return starts;
}

function fileAt(run: RunRecord, source: FilesSource, item: number): ListedFile | undefined {
  if (source.type === 'param') {
    const files = filesOfParam(run.spec.params, source.param);
    return files === undefined || item >= files.count
      ? undefined
      : { files, position: item, digests: undefined, holders: [], producer: undefined };
  }
  const starts = startsOf(run, source);
  if (item >= starts.at(-1)!) return undefined;
  // Binary-search for the last producer whose files start at or before the item's index. Earlier
  // producers with the same offset have no files.
  let [from, to] = [0, starts.length - 1];
  while (to - from > 1) {
    const middle = (from + to) >> 1;
    if (starts[middle]! <= item) from = middle;
    else to = middle;
  }
  const producer = contributorAt(run, source.module, from)!;
  const { outcome, holders } = producer;
  return {
    files: own(outcome?.files, source.output)!,
    position: item - starts[from]!,
    digests: own(outcome?.digests, source.output),
    holders,
    producer,
  };
}

function countValues(
  run: RunRecord,
  reader: ModuleSpec,
  source: ValuesSource,
): number | ListProblem {
  if (source.type === 'list') return source.values.length;
  const expansion = run.expansions.get(source.module);
  if (expansion !== undefined)
    return run.flow === null ? expansion.count : settersOf(run, reader, source).length;
  const hasFailed = !mayContribute(run.modules[source.module]!);
  if (hasFailed && reader.failedValues === 'omit') return 0;
  const list = listFor(run, reader, source);
  return isProblem(list) ? list : list.values.length;
}

/** Returns the value or file of an item. Its list was validated when the items were created. */
export function itemSource(item: ModuleRecord): ItemSource {
  const { run } = item;
  const { source } = foreachOf(item);
  if (source.type === 'nodes') return { type: 'value', value: nodeOfItem(item)!.name };
  if (!isFiles(source)) return valueItem(run, specOf(item), source, item.item);
  const found = fileAt(run, source, item.item);
  assert(found !== undefined, 'an item must have a file in its list');
  return { type: 'file', files: found.files, position: found.position };
}

function valueItem(
  run: RunRecord,
  reader: ModuleSpec,
  source: ValuesSource,
  at: number,
): ItemSource {
  if (source.type === 'list') return valueAt(source, at);
  if (run.expansions.has(source.module)) {
    const giver =
      run.flow === null
        ? contributorAt(run, source.module, at)
        : settersOf(run, reader, source)[at];
    return outputItem(run, reader, giver?.outcome?.values, source.output);
  }
  const list = listFor(run, reader, source);
  return isProblem(list) ? { type: 'value', value: null } : valueAt(list, at);
}

/**
 * Returns the items that a list of values will expand to, or none if the list is invalid or
 * consists of files or nodes.
 */
export function itemsAhead(
  run: RunRecord,
  module: ModuleSpec,
  max = FOREACH_ITEMS_MAX,
): readonly ItemSource[] {
  const { source } = module.foreach!;
  const count = countItems(run, module, max);
  if (isFiles(source) || source.type === 'nodes' || typeof count !== 'number') return [];
  return Array.from({ length: count }, (_, at) => valueItem(run, module, source, at));
}

/** Returns the names of the files in a list, with '' for each file whose name was not reported. */
export function namesOfFiles(run: RunRecord, source: FilesSource): readonly string[] {
  if (source.type === 'param')
    return knownNamesIn(source, source.names ?? '').slice(0, countFiles(run, source));
  return contributorsOf(run, source.module).flatMap(({ outcome }) => {
    const count = own(outcome?.files, source.output)?.count ?? 0;
    const names = own(outcome?.names, source.output);
    return names === undefined
      ? Array.from({ length: count }, () => '')
      : knownNamesIn(outcome!, names);
  });
}

/** Shorter lists of names are cheaper to decode again than to remember. */
const NAMES_MEMOISED_LENGTH_MIN = 100_000;
const namesByHolder = new WeakMap<object, { text: string; names: readonly string[] }>();

/** Returns `namesIn(text)`, memoised for as long as `holder` lives. */
function knownNamesIn(holder: object, text: string): readonly string[] {
  if (text.length < NAMES_MEMOISED_LENGTH_MIN) return namesIn(text);
  if (namesByHolder.get(holder)?.text !== text)
    namesByHolder.set(holder, { text, names: namesIn(text) });
  return namesByHolder.get(holder)!.names;
}

/** Returns the paths of the files in a list, or undefined if the log does not have them all. */
export function pathsOfFiles(run: RunRecord, source: FilesSource): readonly string[] | undefined {
  if (source.type === 'param') return pathsIn(source.names ?? '');
  const paths = contributorsOf(run, source.module).flatMap(
    ({ outcome }) => pathsIn(own(outcome?.names, source.output) ?? '') ?? [],
  );
  return paths.length === countFiles(run, source) ? paths : undefined;
}

/** Returns the location of an item's file, or undefined if the item is a value. */
export function listedFile(
  item: ModuleRecord,
): Pick<ListedFile, 'files' | 'holders' | 'producer'> | undefined {
  const { source } = foreachOf(item);
  return isFiles(source) ? fileAt(item.run, source, item.item) : undefined;
}

/** Returns the item of another `foreach` module that produced an item's file or value, if any. */
export function producingItem(item: ModuleRecord): ModuleRecord | undefined {
  const { source } = foreachOf(item);
  if (!('module' in source) || !item.run.expansions.has(source.module)) return undefined;
  return source.type === 'files'
    ? listedFile(item)?.producer
    : settersOf(item.run, specOf(item), source)[item.item];
}

function foreachOf(item: ModuleRecord): ForeachSpec {
  const { foreach } = specOf(item);
  assert(item.item >= 0 && foreach !== undefined, 'the module must be an item of a foreach');
  return foreach;
}

/** Hashes what distinguishes an item from the others: its value, node or the digest of its file. */
export function hashItem(
  hasher: Hasher,
  item: ModuleRecord,
  normalise = (content: ItemSource): ItemSource => content,
): void {
  const { source } = foreachOf(item);
  if (source.type === 'nodes') return void hasher.word(3).text(nodeOfItem(item)!.nodeId);
  const isNoted = source.type === 'list' || (source.type === 'value' && source.noted === true);
  if (!isFiles(source)) {
    const itself = normalise(itemSource(item));
    if (itself.type !== 'value') return;
    hasher.word(1).text(jsonText(itself.value) + typedNumbersText(itself.value, itself.types));
    if (isNoted && itself.written !== undefined) hasher.text(jsonText(itself.written));
    return;
  }
  const found = fileAt(item.run, source, item.item);
  if (found === undefined) return;
  const { files, digests, position } = found;
  hasher.word(2);
  if (digests === undefined) hasher.text(contentText(files)).word(position);
  else hasher.bytes(digests.subarray(position * DIGEST_BYTES, (position + 1) * DIGEST_BYTES));
}

/**
 * Identifies an item of a dependency's list across runs, by its value or by the path and content of
 * its file. The key of a node's item is the node's ID.
 */
export function itemKey(item: ModuleRecord): string {
  const { source } = foreachOf(item);
  if (source.type === 'nodes') return nodeOfItem(item)!.nodeId;
  if (!isFiles(source)) return valueKey(valueItem(item.run, specOf(item), source, item.item));
  const found = fileAt(item.run, source, item.item);
  return found === undefined ? '' : fileKey(found.files, found.digests, found.position);
}

/** Returns the `itemKey` of each item in a dependency's list. The run may have finished. */
export function itemKeysOf(
  run: RunRecord,
  reader: ModuleSpec,
  source: Extract<ForeachSource, { module: number }>,
): readonly string[] {
  const producers = producersOf(run, source.module).filter(({ phase }) => phase === 'succeeded');
  if (producers.some(({ outcome }) => outcome?.valuesCut === true)) return [];
  if (source.type === 'files')
    return producers.flatMap(({ outcome }) => {
      const files = own(outcome?.files, source.output);
      const digests = own(outcome?.digests, source.output);
      return Array.from({ length: files?.count ?? 0 }, (_, at) => fileKey(files!, digests, at));
    });
  if (run.expansions.has(source.module))
    return producers.map(({ outcome }) =>
      valueKey(outputItem(run, reader, outcome?.values, source.output)),
    );
  const list = listFor(run, reader, source);
  return isProblem(list) ? [] : list.values.map((_, at) => valueKey(valueAt(list, at)));
}

function valueKey(item: ItemSource): string {
  return item.type === 'value'
    ? jsonText([item.value, item.written ?? null]) + typedNumbersText(item.value, item.types)
    : '';
}

function fileKey(files: FilesRef, digests: Uint8Array | undefined, position: number): string {
  return digests === undefined
    ? `${contentText(files)} ${files.name} ${position}`
    : digests.subarray(position * DIGEST_BYTES, (position + 1) * DIGEST_BYTES).join();
}

/**
 * Whether a module uses this output of a dependency only as its `foreach` list. Each item then
 * depends on just its own entry of the list.
 */
export function isOnlyList(spec: ModuleSpec, need: number, output: string): boolean {
  const { foreach, files } = spec;
  if (
    foreach === undefined ||
    !('module' in foreach.source) ||
    foreach.source.module !== need ||
    (![output, rowsName(output)].includes(foreach.source.output) &&
      typesName(foreach.source.output) !== output)
  )
    return false;
  return (
    (foreach.source.type === 'value' && spec.rows === undefined) ||
    !(files?.inputs ?? []).some(
      (input) => 'module' in input && input.module === need && input.output === output,
    )
  );
}

const listedByModules = new WeakMap<
  readonly ModuleSpec[],
  ReadonlyMap<number, readonly string[]>
>();
const noOutputs: readonly string[] = [];

/** Returns the sorted names of a module's file outputs that some `foreach` iterates over. */
export function listedOutputs(modules: readonly ModuleSpec[], template: number): readonly string[] {
  let listed = listedByModules.get(modules);
  if (listed === undefined) listedByModules.set(modules, (listed = allListed(modules)));
  return listed.get(template) ?? noOutputs;
}

function allListed(modules: readonly ModuleSpec[]): ReadonlyMap<number, readonly string[]> {
  const listed = new Map<number, string[]>();
  for (const { foreach } of modules) {
    if (foreach?.source.type !== 'files') continue;
    const { module, output } = foreach.source;
    listed.set(module, [...new Set([...(listed.get(module) ?? []), output])].sort());
  }
  return listed;
}

/**
 * Appends the items of a `foreach` module to the run.
 * @param nodes For `foreach: nodes`, the node of each item.
 * @returns The new expansion. All its items are ready.
 */
export function appendItems(
  run: RunRecord,
  template: ModuleRecord,
  count: number,
  nodes?: readonly ListedNode[],
): Expansion {
  const expansion = { ...newExpansion(run, template.index, count), ...(nodes && { nodes }) };
  const modules = run.modules as ModuleRecord[];
  const spec = specOf(template);
  const requirements =
    nodes?.map(({ nodeId }) => pinnedTo(template.requirement, nodeId)) ?? requirementsOfItems(spec);
  for (let item = 0; item < count; item++)
    modules.push(
      newModule(run, modules.length, spec, requirements?.[item] ?? template.requirement, {
        template: template.index,
        number: item,
      }),
    );
  // Runs without expansions share one empty map.
  if (run.expansions.size === 0) Object.assign(run, { expansions: new Map() });
  (run.expansions as Map<number, Expansion>).set(template.index, expansion);
  countAwaitedRows(template);
  return expansion;
}

/**
 * Returns the requirement of each item, or undefined if they are all the same. Equal requirements
 * share one object.
 */
function requirementsOfItems({
  action,
  foreach,
  fixedPath,
}: ModuleSpec): readonly Requirement[] | undefined {
  const known = new Map<string, Requirement>();
  return requiresOfItems(foreach)?.map((requires) =>
    internRequirement(known, { action, requires, ...(fixedPath && { fixedPath }) }),
  );
}

function newExpansion(run: RunRecord, template: number, count: number): Expansion {
  const parallelMax = run.spec.modules[template]!.foreach?.parallelMax ?? 0;
  const limits =
    parallelMax === 0 ? [] : [{ key: parallelKey(run.number, template), max: parallelMax }];
  return { template, first: run.modules.length, count, open: count, claimed: 0, failed: 0, limits };
}

function parallelKey(run: RunNumber, template: number): string {
  return ownKey(`${run}/${template}`);
}

const noLimits: readonly Limit[] = [];

/** Returns the limit that enforces `max-parallel` for an item of a `foreach`, if there is one. */
export function parallelLimits({ run, template, item }: ModuleRecord): readonly Limit[] {
  return item === -1 ? noLimits : (run.expansions.get(template)?.limits ?? noLimits);
}

/** Returns the expansion that an item belongs to. */
export function expansionOf(item: ModuleRecord): Expansion {
  const expansion = item.run.expansions.get(item.template);
  assert(item.item >= 0 && expansion !== undefined, 'an item must belong to an expansion');
  return expansion;
}

/**
 * Returns the number of modules shown to users. A `foreach` module counts as one until it expands.
 * After that, its items are counted instead.
 */
export function shownTotal({ modules, expansions }: RunRecord): number {
  let total = modules.length;
  for (const { count } of expansions.values()) if (count > 0) total--;
  return total;
}

/**
 * Counts the `foreach` modules in a phase that are hidden because their items are shown instead.
 */
export function hiddenIn({ modules, expansions }: RunRecord, phase: ModuleRecord['phase']): number {
  let hidden = 0;
  for (const { template, count } of expansions.values())
    if (count > 0 && modules[template]!.phase === phase) hidden++;
  return hidden;
}

/** Describes the progress of a `foreach` module's items for display. */
export function itemsText({ run, index }: ModuleRecord): string {
  const expansion = run.expansions.get(index);
  if (expansion === undefined) return '';
  const items = itemsOf(run, expansion);
  const failed = expansion.failed === 0 ? '' : `, ${expansion.failed} failed`;
  return `${items.filter(({ phase }) => isFinal(phase)).length} of ${expansion.count} items have finished${failed}`;
}
