/**
 * Display names for the items of a `foreach`. For example, `test[1]` is shown as `test (linux,
 * 3.10)`.
 */
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { changed } from '../../../../records/level.ts';
import { moduleName, specOf } from '../accessors.ts';
import { shortened } from '../../spec/files/file-names.ts';
import { isFiles, itemsAhead, itemsOf, namesOfFiles, producersOf } from '../foreach.ts';
import {
  ITEM_NAME_LENGTH_MAX,
  LEGACY_FOREACH_ITEMS_MAX,
  LONG_LIST_NAME_LENGTH_MAX,
  SUMMARY_TEXT_LENGTH_MAX,
} from '../../spec/limits.ts';
import { clip } from '../mutate.ts';
import type { Expansion, ModuleRecord, RunRecord } from '../state.ts';
import { fieldsOfItems, type ForeachSpec } from '../../spec/lists/foreach-spec.ts';
import type { Json, ModuleSpec } from '../../spec/types.ts';
import { valueNamesInSlices, rowNamesInSlices, type FieldOrder } from './value-names.ts';
import { nodeOfItem } from '../lists/node-lists.ts';
import { mapInSlices, runToCompletion, type Slice } from '../../../lib/slice.ts';
import { own as ownField } from '../../../lib/own.ts';
import { mayHoldMap } from '../../../lib/values/output-values.ts';
import { inUserTerms } from './exec-names.ts';
import { inLogOrder, needsLogOrder } from './unlisted-keys.ts';

/**
 * How the keys of a map are ordered in its name. `held` takes them as this replica has them, which
 * suits names that are only shown. `stored` gives the same order on every replica.
 */
export type KeyOrder = 'held' | 'stored';

/** One pass over one name costs this many `Slice` steps. */
const NAME_STEPS = 10;

/** Memoises the names of the items of each expansion. */
const namesOfItems = new WeakMap<Expansion, readonly string[]>();
const namesOfExecItems = new WeakMap<Expansion, readonly string[]>();

/**
 * Returns the display name of an item. It is '' for a module that is not an item, and for a file
 * whose name was not reported.
 */
export function itemName(module: ModuleRecord): string {
  const name = storedItemName(module);
  const { run, template, item } = module;
  if (inUserTerms(run, name) === name) return name;
  const expansion = run.expansions.get(template)!;
  // A list may have a file twice, and only the internal path told the two apart.
  const names = getOrCreate(namesOfExecItems, expansion, () =>
    distinct(itemsOf(run, expansion).map((other) => inUserTerms(run, storedItemName(other)))),
  );
  return names[item] ?? '';
}

/** Like `itemName`, but a file of `skein exec` may have its internal path, as in every version. */
export function storedItemName(module: ModuleRecord): string {
  if (module.item === -1) return '';
  const node = nodeOfItem(module);
  if (node !== undefined) return node.name;
  const { itemNames, foreach } = specOf(module);
  if (itemNames !== undefined) return itemNames[module.item] ?? '';
  if (foreach === undefined) return '';
  const { run, template } = module;
  const expansion = run.expansions.get(template)!;
  const names = getOrCreate(namesOfItems, expansion, () => distinctNamesOf(run, template, 'held'));
  return names[module.item] ?? '';
}

/** Returns the title shown to users: `encode`, `encode[3]` or `test (linux, 3.10)`. */
export function moduleTitle(module: ModuleRecord): string {
  return titleOf(module, itemName(module));
}

/** Returns the `title` field of a view, which is omitted if it equals the module's name. */
export function titleField(module: ModuleRecord): { readonly title?: string } {
  return itemName(module) === '' ? {} : { title: moduleTitle(module) };
}

/**
 * Returns the `titles` field of a view, which is omitted if every title equals its module's name.
 */
export function titlesField(modules: readonly ModuleRecord[]): {
  readonly titles?: readonly string[];
} {
  return modules.every((module) => itemName(module) === '')
    ? {}
    : { titles: modules.map(moduleTitle) };
}

function titleOf(module: ModuleRecord, name: string): string {
  const own = specOf(module).name;
  if (module.item === -1) return own;
  return name === '' ? `${own}[${module.item}]` : `${own} (${name})`;
}

/**
 * Returns a module's title for text that is stored in the state. It names the current list,
 * because the names that `itemName` has memoised could differ between replicas.
 */
export function titleInLog(module: ModuleRecord): string {
  if (nodeOfItem(module) !== undefined) return moduleTitle(module);
  const { run, template, item } = module;
  const { foreach, itemNames } = run.spec.modules[template]!;
  if (run.summary) return titleOf(module, itemNames?.[item] ?? '');
  if (item === -1 || foreach === undefined) return moduleName(module);
  return titleOf(module, distinctNamesOf(run, template, 'stored')[item] ?? '');
}

/** Returns the values that a list's items are named after, and the order of their fields. */
export function valuesToName(
  run: RunRecord,
  template: number,
  keys: KeyOrder,
): { readonly values: readonly Json[]; readonly order: FieldOrder } {
  const given = namedValues(run, template);
  const isReordered = keys === 'stored' && needsLogOrder(run.spec.modules[template]!.foreach!);
  return {
    values: isReordered ? given.map(inLogOrder) : given,
    order: fieldOrderOf(run, template, keys),
  };
}

/** Sorts the fields of maps that were output without `keepsOrder`, whose order depends on the replica. */
function fieldOrderOf(run: RunRecord, template: number, keys: KeyOrder): FieldOrder {
  const foreach = run.spec.modules[template]!.foreach!;
  const { source } = foreach;
  const isUnordered =
    keys === 'stored' &&
    source.type === 'value' &&
    source.matrix !== true &&
    producersOf(run, source.module).some(
      ({ outcome }) => !outcome?.keepsOrder && mayHoldMap(ownField(outcome?.values, source.output)),
    );
  return isUnordered ? 'sorted' : fieldsOfItems(foreach);
}

/** Returns what the names of a list are derived from: its values, or the names of its files. */
function namedValues(run: RunRecord, template: number): readonly Json[] {
  const module = run.spec.modules[template]!;
  const { source } = module.foreach!;
  if (isFiles(source)) return namesOfFiles(run, source);
  // A list that was rebuilt beyond the limit has no names.
  const max = Math.max(LEGACY_FOREACH_ITEMS_MAX, run.expansions.get(template)?.count ?? Infinity);
  return itemsAhead(run, module, max).map((item) =>
    item.type === 'value' ? (item.written ?? item.value) : '',
  );
}

function* namesFrom(
  { foreach, rows }: ModuleSpec,
  values: readonly Json[],
  order: FieldOrder,
  slice: Slice,
): Generator<undefined, readonly string[]> {
  if (isFiles(foreach!.source)) return values as readonly string[];
  if (rows !== undefined)
    return yield* rowNamesInSlices(values, ITEM_NAME_LENGTH_MAX, fieldsOfItems(foreach), slice);
  return yield* valueNamesInSlices(values, ITEM_NAME_LENGTH_MAX, order, slice);
}

/** The last names of each list, with the values that they were derived from. */
const lastNames = new WeakMap<
  ForeachSpec,
  { values: readonly Json[]; isSorted: boolean; names: readonly string[] }
>();
/** The same for the lists that `needsLogOrder` selects. */
const lastReorderedNames: typeof lastNames = new WeakMap();
/** The results of `distinctNamesOf` in which no name repeats. */
const areDistinct = new WeakSet<readonly string[]>();

/**
 * Returns the names of a list's items. Naming a long list is slow, so the last result is reused if
 * every value is still the same. The result therefore does not depend on earlier calls.
 */
export function distinctNamesOf(
  run: RunRecord,
  template: number,
  keys: KeyOrder,
): readonly string[] {
  return runToCompletion((slice) => memoisedNames(run, template, keys, slice));
}

/** Names the items of a `foreach` module in slices, so that later calls find the names. */
export function* prepareItemNames(
  { run, index }: ModuleRecord,
  slice: Slice,
): Generator<undefined, void> {
  yield* memoisedNames(run, index, 'stored', slice);
}

/** Does the same for the names that `itemName` gives to all items of a run. */
export function* prepareShownNames(run: RunRecord, slice: Slice): Generator<undefined, void> {
  for (const expansion of run.expansions.values()) {
    const { foreach, itemNames } = run.spec.modules[expansion.template]!;
    const isNamed = itemNames !== undefined || namesOfItems.has(expansion);
    if (foreach !== undefined && expansion.nodes === undefined && !isNamed)
      yield* memoisedNames(run, expansion.template, 'held', slice);
  }
}

function* memoisedNames(
  run: RunRecord,
  template: number,
  keys: KeyOrder,
  slice: Slice,
): Generator<undefined, readonly string[]> {
  const foreach = run.spec.modules[template]!.foreach!;
  const isReordered = keys === 'stored' && needsLogOrder(foreach);
  const memo = isReordered ? lastReorderedNames : lastNames;
  const last = memo.get(foreach);
  // The values of a literal list cannot change.
  if (last !== undefined && foreach.source.type === 'list') return last.names;
  const given = namedValues(run, template);
  const values = isReordered ? yield* mapInSlices(given, inLogOrder, NAME_STEPS, slice) : given;
  if (slice.spent(values.length)) yield undefined;
  const order = fieldOrderOf(run, template, keys);
  const isSorted = order === 'sorted';
  if (
    last?.isSorted === isSorted &&
    last.values.length === values.length &&
    last.values.every((one, at) => one === values[at])
  )
    return last.names;
  const plain = yield* namesFrom(run.spec.modules[template]!, values, order, slice);
  const names = yield* distinctInSlices(plain, slice);
  if (names.every((name, at) => name === plain[at])) areDistinct.add(names);
  memo.set(foreach, { values, isSorted, names });
  return names;
}

/**
 * Finds a file item by a title with more directories than its own: `enc (b/y.txt)` for `enc
 * (y.txt)`. The log usually has only the display names, so the extra directories are not checked.
 */
export function itemByLongerPath(run: RunRecord, title: string): ModuleRecord | undefined {
  const path = title.slice(title.indexOf(' (') + 2, -1);
  const items = run.modules.filter((module) => {
    const { name, foreach } = specOf(module);
    const mayBeFile = module.item !== -1 && (foreach === undefined || isFiles(foreach.source));
    return mayBeFile && title === `${name} (${path})`;
  });
  const [found] = items
    .filter((item) => itemName(item) !== '' && path.endsWith(`/${itemName(item)}`))
    .toSorted((a, b) => itemName(b).length - itemName(a).length);
  if (found === undefined) return undefined;
  // If the directory tells this item from another one, an unknown directory identifies neither.
  return items.some((item) => itemName(item).endsWith(`/${itemName(found)}`)) ? undefined : found;
}

/**
 * Makes names unique by appending the item's index to repeated ones, so that users can refer to
 * each item.
 */
export function distinct(names: readonly string[]): readonly string[] {
  return runToCompletion((slice) => distinctInSlices(names, slice));
}

function distinctInSlices(names: readonly string[], slice: Slice): Generator<undefined, string[]> {
  const used = new Set<string>();
  const ownName = (name: string, at: number): string => {
    const own =
      name !== '' && used.has(name) ? `${clip(name, ITEM_NAME_LENGTH_MAX - 6)} #${at}` : name;
    used.add(own);
    return own;
  };
  return mapInSlices(names, ownName, NAME_STEPS, slice);
}

/**
 * Returns the item names that a finishing run keeps in its summary. If a list exceeds the budget,
 * its names are shortened.
 * @param namesOf Names the items of a list, or returns undefined if they get no names.
 */
export function keptItemNames(
  run: RunRecord,
  namesOf = ({ template }: Expansion): readonly string[] | undefined =>
    distinctNamesOf(run, template, 'stored'),
): (position: number) => Pick<ModuleSpec, 'itemNames'> {
  let left = SUMMARY_TEXT_LENGTH_MAX;
  const kept = new Map<number, readonly string[]>();
  for (const expansion of run.expansions.values()) {
    const { template, nodes } = expansion;
    const { foreach } = run.spec.modules[template]!;
    if (foreach === undefined || nodes !== undefined) continue;
    const names = namesOf(expansion);
    if (names === undefined) continue;
    const length = names.reduce((sum, name) => sum + name.length, 0);
    if (length <= left) {
      left -= length;
      kept.set(template, names);
    } else {
      const cut = isFiles(foreach.source) ? shortened : clip;
      const short = changed(names, (name) => cut(name, LONG_LIST_NAME_LENGTH_MAX));
      kept.set(template, short === names && areDistinct.has(names) ? names : distinct(short));
    }
  }
  return (position) => {
    const itemNames = kept.get(position);
    return itemNames === undefined ? {} : { itemNames };
  };
}
