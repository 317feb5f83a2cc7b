/** Some modules of a pipeline, with all that they need: `skein run FILE --only MODULE`. */
import { SkeinError } from '../../errors.ts';
import type { Pipeline, PipelineModule } from '../model.ts';
import { didYouMean, quote } from '../text/problems.ts';
import { suggest } from '../text/suggest.ts';

const NAMES_SHOWN_MAX = 20;

type ByName = ReadonlyMap<string, PipelineModule>;

/** The items of one module that are named. */
export interface WantedItems {
  /** `test (linux, 22)` or `test[1]`. Whether there is such an item only the list tells. */
  readonly names: readonly string[];
  /** The others are wanted too, since the module itself is named or needed. */
  readonly isWhole: boolean;
}

/**
 * @param names of modules, of their items, or of a module that stands for those of another pipeline; empty: all.
 * @throws SkeinError OPTION_INVALID
 */
export function onlyModules(pipeline: Pipeline, names: readonly string[]): Pipeline {
  // Of a pipeline that makes its modules from the parameters they are not known yet.
  if (names.length === 0 || pipeline.modules.length === 0) return pipeline;
  const { whole, items } = wantedOf(pipeline, names);
  return {
    ...pipeline,
    modules: pipeline.modules.filter(({ name }) => whole.has(name) || items.has(name)),
    origin: { ...pipeline.origin, isPartial: true },
  };
}

/** By the name of their module. @throws SkeinError OPTION_INVALID */
export function wantedItems(
  pipeline: Pipeline,
  names: readonly string[],
): ReadonlyMap<string, WantedItems> {
  if (names.length === 0) return new Map();
  const { whole, items } = wantedOf(pipeline, names);
  return new Map(
    Array.from(items, ([module, own]) => [module, { names: own, isWhole: whole.has(module) }]),
  );
}

/** What is kept with the run, to make it again with other parameters; undefined where no text that stands alone says it. */
export function keptPipeline(pipeline: Pipeline, names: readonly string[]): Pipeline | undefined {
  // Its modules are those of the defaults, among which the names need not be.
  if (pipeline.settle !== undefined || pipeline.generate !== undefined) return pipeline;
  const isPicked = [...wantedItems(pipeline, names).values()].some(({ isWhole }) => !isWhole);
  return isPicked ? undefined : onlyModules(pipeline, names);
}

export function thereAre(names: readonly string[]): string {
  const more = names.length - NAMES_SHOWN_MAX;
  return `there are ${names
    .slice(0, NAMES_SHOWN_MAX)
    .map((name) => `\`${name}\``)
    .join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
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

/** By its form only, and leniently: of a slip the items are listed. */
function isItemOf(name: string, module: PipelineModule): boolean {
  return (
    module.foreach !== null &&
    name.startsWith(module.name) &&
    /^ ?[([]/.test(name.slice(module.name.length))
  );
}

function unknown(name: string, known: readonly string[]): SkeinError {
  // Copies of a part are modules such as `pack (9)/check`.
  const start = `${name.split(/ ?[([]/, 1)[0]!} (`;
  const copies = new Set(
    known
      .filter((each) => each.startsWith(start))
      .map((each) => (name.includes(')/') ? each : each.slice(0, each.indexOf(')') + 1))),
  );
  return new SkeinError('OPTION_INVALID', `--only: the pipeline has no module ${quote(name)}`, {
    hint:
      copies.size > 0
        ? thereAre([...copies])
        : (didYouMean(suggest(name, known)) ?? thereAre(known)),
  });
}
