/** Selects modules and their dependencies, as in `skein run FILE --only MODULE`. */
import { commaList } from '../../../core/text/list.ts';
import { SkeinError, usageError } from '../../../errors.ts';
import { compileCondition } from '../../expressions/condition.ts';
import type { Pipeline, PipelineModule } from '../../model.ts';
import { isFileType } from '../../params/given-files.ts';
import { readsAny } from '../../params/placeholders.ts';
import type { Params, ParamSpecs } from '../../params/spec.ts';
import { didYouMean, quote } from '../../text/problems.ts';
import { suggest } from '../../text/suggest.ts';
import { reachable } from '../dependents.ts';

const NAMES_SHOWN_MAX = 20;

type ByName = ReadonlyMap<string, PipelineModule>;

/** The items of one module that `--only` names. */
export interface SelectedItems {
  /**
   * Item names such as `test (linux, 22)` or `test[1]`. They are validated later, once the
   * `foreach` list has been computed.
   */
  readonly names: readonly string[];
  /** Whether all items run anyway, because the module itself is selected or is a dependency. */
  readonly isWhole: boolean;
}

/**
 * Returns the pipeline with only the named modules and their dependencies.
 * @param names Modules, items, or modules that include a reusable pipeline. An empty list selects
 * everything.
 * @param params The values of the run. A `todo` that they rule out holds back nothing.
 * @throws SkeinError OPTION_INVALID
 */
export function onlyModules(
  pipeline: Pipeline,
  names: readonly string[],
  params?: Params,
): Pipeline {
  // Modules that are generated from the parameters are not known yet.
  if (names.length === 0 || pipeline.modules.length === 0) return pipeline;
  const { whole, items } = wantedOf(pipeline, names);
  const isSelected = ({ name }: PipelineModule): boolean => whole.has(name) || items.has(name);
  const causes = leftOutTodos(pipeline, isSelected, params);
  return {
    ...pipeline,
    modules: pipeline.modules.filter(isSelected).map((module) => {
      const behindTodo = causes.get(module.name);
      return behindTodo === undefined ? module : { ...module, behindTodo };
    }),
    origin: { ...pipeline.origin, isPartial: true },
  };
}

/**
 * Maps each module to the nearest `todo` before it whose path to the module the selection cuts,
 * because it does not follow `after`.
 */
function leftOutTodos(
  { modules, params: specs }: Pipeline,
  isSelected: (module: PipelineModule) => boolean,
  params: Params | undefined,
): ReadonlyMap<string, string> {
  const dependents = new Map(modules.map(({ name }): [string, string[]] => [name, []]));
  for (const { name, needs, after } of modules)
    for (const need of [...needs, ...after]) dependents.get(need)?.push(name);
  const unfinished = modules.filter(
    ({ todo, condition }) => todo !== undefined && !isRuledOut(condition, specs, params),
  );
  const next = (name: string): readonly string[] => dependents.get(name)!;
  const all = reachable(new Map(unfinished.map(({ name }) => [name, name])), next);
  const leftOut = new Set(modules.flatMap((module) => (isSelected(module) ? [] : [module.name])));
  return reachable(new Map([...all].filter(([name]) => leftOut.has(name))), next);
}

/** Whether the values of the parameters alone make a condition false. */
function isRuledOut(condition: string | null, specs: ParamSpecs, params?: Params): boolean {
  if (condition === null || params === undefined) return false;
  // The sizes and names of file parameters are not known before the upload.
  const files = Object.entries(params).filter(([name]) =>
    isFileType(specs[name]?.type ?? 'string'),
  );
  try {
    return (
      !readsAny(condition, Object.fromEntries(files)) &&
      compileCondition(condition, params).under === 0
    );
  } catch {
    return false;
  }
}

/**
 * Returns the selected items by module name.
 * @throws SkeinError OPTION_INVALID
 */
export function selectedItems(
  pipeline: Pipeline,
  names: readonly string[],
): ReadonlyMap<string, SelectedItems> {
  if (names.length === 0) return new Map();
  const { whole, items } = wantedOf(pipeline, names);
  return new Map(
    Array.from(items, ([module, own]) => [module, { names: own, isWhole: whole.has(module) }]),
  );
}

/**
 * Returns the pipeline to store with an `--only` run, so that the run can be repeated with other
 * parameters. Returns undefined if individual items were selected or a `todo` was left out,
 * because a pipeline file cannot express that.
 */
export function pipelineToStore(
  pipeline: Pipeline,
  names: readonly string[],
): Pipeline | undefined {
  // If the modules depend on parameters, `pipeline.modules` reflects only the defaults and may lack
  // the selected names. Return the pipeline unfiltered.
  if (pipeline.settle !== undefined || pipeline.generate !== undefined) return pipeline;
  const isPicked = [...selectedItems(pipeline, names).values()].some(({ isWhole }) => !isWhole);
  const selected = onlyModules(pipeline, names);
  const isHeldBack = selected.modules.some(({ behindTodo }) => behindTodo !== undefined);
  return isPicked || isHeldBack ? undefined : selected;
}

export function availableNamesHint(kind: 'modules' | 'items', names: readonly string[]): string {
  const quoted = names.map((name) => `\`${name}\``);
  return `available ${kind}: ${commaList(quoted, NAMES_SHOWN_MAX)}`;
}

function wantedOf(
  { modules }: Pipeline,
  names: readonly string[],
): { readonly whole: ReadonlySet<string>; readonly items: ReadonlyMap<string, readonly string[]> } {
  const byName = new Map(modules.map((module) => [module.name, module]));
  const whole = new Set<string>();
  const items = new Map<string, readonly string[]>();
  for (const name of names) {
    const found = called(name, byName);
    for (const each of found) whole.add(each);
    if (found.length > 0) continue;
    const owner = modules.find((module) => isItemOf(name, module));
    if (owner === undefined) throw unknown(name, [...byName.keys()]);
    items.set(owner.name, [...(items.get(owner.name) ?? []), name]);
    for (const need of owner.needs) whole.add(need);
  }
  for (const name of whole) for (const need of byName.get(name)!.needs) whole.add(need);
  return { whole, items };
}

function called(name: string, byName: ByName): readonly string[] {
  if (byName.has(name)) return [name];
  return [...byName.keys()].filter(
    (each) => each.startsWith(`${name}/`) || each.startsWith(`${name} (`),
  );
}

/**
 * Whether the name looks like an item of the module. The match is lenient so that the error for a
 * typo can list the items.
 */
function isItemOf(name: string, module: PipelineModule): boolean {
  return (
    module.foreach !== null &&
    name.startsWith(module.name) &&
    /^ ?[([]/.test(name.slice(module.name.length))
  );
}

function unknown(name: string, known: readonly string[]): SkeinError {
  // Copies of a reusable pipeline have module names such as `pack (9)/check`.
  const start = `${name.split(/ ?[([]/, 1)[0]!} (`;
  const copies = new Set(
    known
      .filter((each) => each.startsWith(start))
      .map((each) => (name.includes(')/') ? each : each.slice(0, each.indexOf(')') + 1))),
  );
  return usageError(
    `--only: the pipeline has no module ${quote(name)}`,
    copies.size > 0
      ? availableNamesHint('modules', [...copies])
      : (didYouMean(suggest(name, known)) ?? availableNamesHint('modules', known)),
  );
}
