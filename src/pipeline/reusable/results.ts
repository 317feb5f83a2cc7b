/** What others see of a part whose modules stand in place of one: how it has ended, what it gives, what comes last in it. */
import type { PipelineModule } from '../model.ts';
import { chargeParts, type PartCopy } from './copies.ts';
import type { PartCondition } from './conditions.ts';
import { literal } from '../expressions/renaming.ts';

/** An `if` has room for some forty names. One name for all of a part is known from level 3 on. */
const NAMED_LENGTH_MAX = 3_000;
/** The cost of writing the name of one module into an expression. */
const STEPS_PER_NAME = 10;

const modulesByName = new WeakMap<readonly PipelineModule[], ReadonlyMap<string, PipelineModule>>();

/** The last modules of a part: when they have ended all of it has. */
export function lastOf({ name, pipeline: { modules } }: PartCopy): string[] {
  const inner = new Set(modules.flatMap(({ needs, after }) => [...needs, ...after]));
  return modules.filter((each) => !inner.has(each.name)).map((each) => `${name}/${each.name}`);
}

/** How all of them have ended, as one word. */
export function resultOf(copies: readonly PartCopy[]): string {
  const results = copies.flatMap(({ name, pipeline }) =>
    pipeline.modules.map((module) => `needs[${literal(`${name}/${module.name}`)}].result`),
  );
  chargeParts(STEPS_PER_NAME * results.length);
  const all = `format(${literal(results.map((_, at) => `{${at}}`).join(' '))}, ${results.join(', ')})`;
  const words = ['failure', 'cancelled', 'success'];
  const written = `case(${words.map((word) => `contains(${all}, '${word}'), '${word}'`).join(', ')}, 'skipped')`;
  return written.length <= NAMED_LENGTH_MAX
    ? written
    : `needs[${literal(`${copies[0]!.of}/*`)}].result`;
}

/** A list of what these expressions give, as a module with `foreach` has it; null where one gives nothing. */
export function listOfValues(values: readonly string[]): string {
  const form = `[${values.map((_, at) => `{${at}}`).join(', ')}]`;
  return values.length === 0
    ? `fromJSON('[]')`
    : `fromJSON(format('${form}', ${values.map((value) => `toJSON(${value})`).join(', ')}))`;
}

/** The modules of a part that come before one that asks how they ended. */
export function beforeOf(
  part: string,
  { needs, condition }: PipelineModule,
  modules: readonly PipelineModule[],
): Pick<PartCondition, 'innerBefore' | 'innerFirst'> {
  if (condition === null) return { innerBefore: [], innerFirst: [] };
  const byName = modulesByName.get(modules) ?? new Map(modules.map((each) => [each.name, each]));
  modulesByName.set(modules, byName);
  const before = new Set(needs);
  for (const name of before) {
    const earlier = byName.get(name)!.needs;
    chargeParts(1 + earlier.length);
    for (const need of earlier) before.add(need);
  }
  const placed = (name: string): string => `${part}/${name}`;
  return {
    innerBefore: Array.from(before, placed),
    innerFirst: [...before].filter((name) => byName.get(name)!.needs.length === 0).map(placed),
  };
}

/** Stands for a part that is used for no item: it is done at once when its turn comes, so that the order around it holds. */
export function withoutItems(module: PipelineModule): PipelineModule {
  return {
    ...module,
    action: { type: 'run', command: 'true' },
    source: null,
    foreach: { ...module.foreach!, source: { type: 'list', values: [] } },
  };
}

/** The module that stands for a part, with what one copy has to do with the others. */
export function amongCopies(
  module: PipelineModule,
  copies: readonly PartCopy[],
  at: number,
): PipelineModule {
  const { foreach, together, after, name } = module;
  if (foreach === null) return module;
  const { failFast, parallelMax } = foreach;
  // It begins when the one has ended that stands as many places before it.
  const before = parallelMax === 0 ? undefined : copies[at - parallelMax];
  return {
    ...module,
    together: failFast ? [...together, name] : together,
    after: before === undefined ? after : [...after, ...lastOf(before)],
  };
}
