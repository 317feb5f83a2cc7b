/**
 * Selects items of a list or combinations of a matrix, as in `skein run FILE --only 'test (linux,
 * 22)'`.
 */
import type { ForeachSource } from '../../../core/cell/spec/lists/foreach-spec.ts';
import { ITEM_NAME_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import type { Json, ModuleSpec } from '../../../core/cell/spec/types.ts';
import { distinct } from '../../../core/cell/state/names/item-names.ts';
import { valueNames, rowNames } from '../../../core/cell/state/names/value-names.ts';
import { SkeinError, usageError } from '../../../errors.ts';
import { scriptOf } from '../../../records/actions.ts';
import { withStepTemplates } from '../../../records/steps.ts';
import { itemIndexPrefix } from '../../../upgrade/services/stored-services.ts';
import { renamed, renamedTemplate, type Rename } from '../../expressions/renaming.ts';
import { withKeys } from '../../fields/module/cache.ts';
import { hasPlaceholderList } from '../../fields/module/items/lists.ts';
import type { PipelineModule } from '../../model.ts';
import type { Params } from '../../params/spec.ts';
import { quote } from '../../text/problems.ts';
import { availableNamesHint, type SelectedItems } from './only.ts';
import { mapStrings } from '../../../records/http-workers.ts';

type List = Extract<ForeachSource, { type: 'list' }>;

/**
 * Returns the module with its `foreach` list reduced to the items selected by `--only`.
 * @param wanted The selected items, or undefined if `--only` names no item of this module.
 * @throws SkeinError OPTION_INVALID
 */
export function withOnlyItems(
  module: ModuleSpec,
  written: PipelineModule,
  wanted: SelectedItems | undefined,
  standIns: Params,
  warn?: (warning: string) => void,
): ModuleSpec {
  const { foreach } = module;
  if (
    wanted === undefined ||
    foreach === undefined ||
    hasPlaceholderList(written.foreach!, standIns)
  )
    return module;
  const { source } = foreach;
  if (source.type !== 'list') throw notKnown(module.name, wanted.names[0]!, source);
  // Look up the names even if all items will run, so that a typo is reported.
  const places = placesOf(module, source, wanted.names);
  if (wanted.isWhole) return module;
  const moved = places.findIndex((place, at) => place !== at);
  if (moved !== -1)
    warn?.(
      `--only: ${module.name}[${places[moved]!}] keeps its index, but is named ${module.name}[${moved}] in this run, because names count only the selected items`,
    );
  return withItems(module, source, places);
}

/**
 * Returns the module with only some items of its list.
 * @param places The indexes of those items, in ascending order.
 */
export function withItems(module: ModuleSpec, source: List, places: readonly number[]): ModuleSpec {
  const { foreach, excusedItems, ...rest } = module;
  const chosen = <T>(all: readonly T[]): T[] => places.map((place) => all[place]!);
  const indexes = source.indexes === undefined ? places : chosen(source.indexes);
  const list: List = {
    ...source,
    ...(!isRewritable(module) && indexes.some((index, at) => index !== at) && { indexes }),
    values: chosen(source.values),
    ...(source.written === undefined ? {} : { written: chosen(source.written) }),
    ...(source.types && { types: chosen(source.types) }),
    ...(source.requires === undefined ? {} : { requires: chosen(source.requires) }),
  };
  const excused = places.flatMap((place, at) =>
    excusedItems?.includes(place) === true ? [at] : [],
  );
  return {
    ...withIndexes(rest, places, list.values),
    requires: list.requires?.[0] ?? module.requires,
    foreach: { ...foreach!, source: list },
    ...(excused.length === places.length
      ? { continueOnError: true }
      : excused.length === 0
        ? {}
        : { excusedItems: excused }),
  };
}

/** Returns the indexes of the named items, in list order and without duplicates. */
function placesOf(spec: ModuleSpec, list: List, names: readonly string[]): number[] {
  const module = spec.name;
  const titles = itemTitles(spec, list);
  const places = names.map((name) => {
    const number = /^\[(\d+)\]$/.exec(name.slice(module.length))?.[1];
    const place = number === undefined ? titles.indexOf(name) : Number(number);
    if (titles[place] !== undefined) return place;
    throw usageError(
      `--only: ${quote(module)} has no item ${quote(name)}`,
      titles.length === 0 ? 'its list is empty' : availableNamesHint('items', titles),
    );
  });
  return [...new Set(places)].sort((a, b) => a - b);
}

/** Returns the display name of every item of a list, such as `test (linux, 22)` or `test[1]`. */
export function itemTitles(
  { name: module, rows }: ModuleSpec,
  { values, written = values, fields }: List,
): string[] {
  const names = (rows ? rowNames : valueNames)(written, ITEM_NAME_LENGTH_MAX, fields);
  return distinct(names).map((name, at) =>
    name === '' ? `${module}[${at}]` : `${module} (${name})`,
  );
}

/**
 * Whether rewriting a module's text gives its items their indexes. Any other module gets
 * `indexes`. A cached one must keep the text that is in its key.
 */
function isRewritable(module: ModuleSpec): boolean {
  return module.cache !== true && module.rows === undefined && hasIndexOnlyInText(module);
}

/** Whether a module can get its item's index only through text that can be rewritten. */
function hasIndexOnlyInText({
  action,
  container,
  serviceContainers,
  packages,
}: ModuleSpec): boolean {
  const others = JSON.stringify([container, serviceContainers, packages]);
  return scriptOf(action) !== undefined && !/index/i.test(others);
}

/**
 * Rewrites the module so that `item.index` and `SKEIN_ITEM_INDEX` give each selected item's index
 * in the unfiltered list. Nodes would otherwise number the selected items from 0, which breaks
 * commands that pick a shard by index.
 */
function withIndexes(
  module: ModuleSpec,
  places: readonly number[],
  values: readonly Json[],
): ModuleSpec {
  if (module.rows !== undefined || places.every((place, at) => place === at)) return module;
  const { condition } = module;
  const rename = indexRename(module, places, values);
  // The leader evaluates a condition with the positions in the run's own list.
  const decided = {
    ...module,
    ...(condition && {
      condition: { written: condition.text, ...condition, text: renamed(condition.text, rename) },
    }),
  };
  return isRewritable(module) ? rewritten(decided, places, rename) : decided;
}

function indexRename(
  module: ModuleSpec,
  places: readonly number[],
  values: readonly Json[],
): Rename {
  // If an item is a map with a field named `index`, `item.index` means that field rather than the
  // item's position.
  const own = values.filter((value) => Object.hasOwn(Object(value) as object, 'index')).length;
  const text = `fromJSON('[${places.join(',')}]')[item.index]`;
  return (context, [field]) => {
    if (context !== 'item' || field?.toLowerCase() !== 'index' || own === values.length)
      return undefined;
    if (own > 0) throw twoMeanings(module.name);
    return { text, parts: 1 };
  };
}

function rewritten(module: ModuleSpec, places: readonly number[], rename: Rename): ModuleSpec {
  const { action, env, caches, files } = module;
  const inText = (template: string): string => renamedTemplate(template, rename);
  return {
    ...module,
    action: withPrefix(action, itemIndexPrefix(places), inText),
    env: Object.fromEntries(Object.entries(env).map(([name, value]) => [name, inText(value)])),
    ...(files === undefined
      ? {}
      : {
          files: {
            ...files,
            outputs: files.outputs.map((each) => ({ ...each, pattern: inText(each.pattern) })),
          },
        }),
    ...(caches === undefined ? {} : { caches: caches.map((cache) => withKeys(cache, inText)) }),
  };
}

/** Puts shell code in front of each command of an action, and rewrites the templates of its steps. */
function withPrefix(
  action: ModuleSpec['action'],
  prefix: string,
  rewrite: (template: string) => string,
): ModuleSpec['action'] {
  if (action.type === 'run') return { ...action, command: prefix + action.command };
  if (action.type === 'worker')
    return {
      ...action,
      with: JSON.stringify(mapStrings(JSON.parse(action.with) as Json, rewrite)),
    };
  if (action.type !== 'steps') return action;
  const steps = action.steps.map((step) => ({ ...step, command: prefix + step.command }));
  const services = action.services === '' ? '' : prefix + action.services;
  return withStepTemplates({ ...action, steps, services }, rewrite);
}

function twoMeanings(module: string): SkeinError {
  return usageError(
    `--only: ${quote(module)} reads \`item.index\`, but only some of the selected items have a field named \`index\``,
    'select the items with and without that field in separate runs',
  );
}

function notKnown(module: string, name: string, source: ForeachSource): SkeinError {
  const isParam = source.type === 'param';
  const list = source.type === 'nodes' ? 'the list of nodes' : "another module's output";
  return usageError(
    `--only: ${quote(name)} is an item of ${isParam ? 'a file parameter' : `${list}, which is not known yet`}`,
    isParam
      ? `pass only that file: \`--only ${module} -p ${source.param}=FILE\``
      : `\`--only ${module}\` runs all items; to rerun one item of a finished run, use \`skein runs rerun RUN --module ITEM\``,
  );
}
