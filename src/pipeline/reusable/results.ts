/**
 * Computes what other modules see of an expanded reusable pipeline: its result, its outputs and the
 * modules to wait for.
 */
import type { PipelineModule } from '../model.ts';
import { chargeExpansion, type ReusableCopy } from './copies.ts';
import type { ReusableCondition } from './conditions.ts';
import { literal } from '../expressions/renaming.ts';

/**
 * The maximum length of a result expression that names each module of a reusable pipeline, which is
 * enough for about forty modules. Beyond that, the shorthand `needs['NAME/*']` is used.
 */
const NAMED_LENGTH_MAX = 3_000;
/**
 * The steps charged against the pipeline's work limit for each module name in a generated
 * expression.
 */
const STEPS_PER_NAME = 10;

const modulesByName = new WeakMap<readonly PipelineModule[], ReadonlyMap<string, PipelineModule>>();

/**
 * Returns the final modules of one copy of a reusable pipeline: those on which no other module in
 * the copy depends. Once they have finished, the whole copy has finished.
 */
export function finalModulesOf({ name, pipeline: { modules } }: ReusableCopy): string[] {
  const inner = new Set(modules.flatMap(({ needs, after }) => [...needs, ...after]));
  return modules.filter((each) => !inner.has(each.name)).map((each) => `${name}/${each.name}`);
}

/** Returns an expression for the combined result of all copies of a reusable pipeline. */
export function resultOf(copies: readonly ReusableCopy[]): string {
  const results = copies.flatMap(({ name, pipeline }) =>
    pipeline.modules.map((module) => `needs[${literal(`${name}/${module.name}`)}].result`),
  );
  chargeExpansion(STEPS_PER_NAME * results.length);
  const all = `format(${literal(results.map((_, at) => `{${at}}`).join(' '))}, ${results.join(', ')})`;
  const words = ['failure', 'cancelled', 'success'];
  const written = `case(${words.map((word) => `contains(${all}, '${word}'), '${word}'`).join(', ')}, 'skipped')`;
  return written.length <= NAMED_LENGTH_MAX
    ? written
    : `needs[${literal(`${copies[0]!.of}/*`)}].result`;
}

/**
 * Returns an expression for the list of these values, like the output of a module with `foreach`. A
 * missing value is null.
 */
export function listOfValues(values: readonly string[]): string {
  const form = `[${values.map((_, at) => `{${at}}`).join(', ')}]`;
  return values.length === 0
    ? `fromJSON('[]')`
    : `fromJSON(format('${form}', ${values.map((value) => `toJSON(${value})`).join(', ')}))`;
}

/**
 * Returns the modules upstream of the given module within its reusable pipeline. They are needed
 * only to rewrite `if`, so the lists are empty for a module without one.
 */
export function upstreamModulesOf(
  part: string,
  { needs, condition }: PipelineModule,
  modules: readonly PipelineModule[],
): Pick<ReusableCondition, 'innerBefore' | 'innerFirst'> {
  if (condition === null) return { innerBefore: [], innerFirst: [] };
  const byName = modulesByName.get(modules) ?? new Map(modules.map((each) => [each.name, each]));
  modulesByName.set(modules, byName);
  const before = new Set(needs);
  for (const name of before) {
    const earlier = byName.get(name)!.needs;
    chargeExpansion(1 + earlier.length);
    for (const need of earlier) before.add(need);
  }
  const placed = (name: string): string => `${part}/${name}`;
  return {
    innerBefore: Array.from(before, placed),
    innerFirst: [...before].filter((name) => byName.get(name)!.needs.length === 0).map(placed),
  };
}

/**
 * Returns the no-op module that stands in for a reusable pipeline whose `foreach` list is empty.
 * Downstream modules thus still wait for the including module's dependencies.
 */
export function withoutItems(module: PipelineModule): PipelineModule {
  return {
    ...module,
    action: { type: 'run', command: 'true' },
    source: null,
    foreach: { ...module.foreach!, source: { type: 'list', values: [] } },
  };
}

/**
 * Returns the including module as it applies to the copy at index `at`. `fail-fast` is implemented
 * as a `together` group, and `max-parallel` as an `after` dependency on an earlier copy.
 */
export function withCopyLimits(
  module: PipelineModule,
  copies: readonly ReusableCopy[],
  at: number,
): PipelineModule {
  const { foreach, together, after, name } = module;
  if (foreach === null) return module;
  const { failFast, parallelMax } = foreach;
  // Each copy waits for the copy that is `parallelMax` positions before it.
  const before = parallelMax === 0 ? undefined : copies[at - parallelMax];
  return {
    ...module,
    together: failFast ? [...together, name] : together,
    after: before === undefined ? after : [...after, ...finalModulesOf(before)],
  };
}
