/**
 * What runs say that versions before some level would execute in another way. There it is refused and never left out: so where
 * two specifications differ in it, they are two.
 */
import { SkeinError } from '../../../errors.ts';
import { specAtLevel } from '../../../records/run.ts';
import { jsonText } from '../../lib/json-text.ts';
import { bareParams } from './files.ts';
import { requiresOfItems } from './foreach-spec.ts';
import { withoutOrigin } from './source.ts';
import type { ModuleSpec, RunSpec } from './types.ts';

interface NewerWord {
  /** Level of the first version that knows it. */
  readonly since: number;
  /** For people. */
  readonly name: string;
  /** What a run says with it; undefined when it does not. */
  readonly said: (spec: RunSpec) => unknown;
}

/** Words of level 3 that the node has to know which executes the module, not only who leads. */
const wordsOfExecution: readonly {
  readonly name: string;
  readonly said: (module: ModuleSpec) => unknown;
}[] = [
  { name: '`grace`', said: ({ graceMs }) => graceMs },
  {
    name: '`result` of a part with many modules',
    said: ({ env, condition }) =>
      [condition?.text ?? '', ...Object.values(env)].some((text) => text.includes(`/*'].result`))
        ? true
        : undefined,
  },
  {
    name: 'an input with files of several modules',
    said: ({ files }) => {
      const variables = (files?.inputs ?? []).map(({ variable }) => variable);
      return new Set(variables).size === variables.length ? undefined : true;
    },
  },
  {
    name: '`optional` of an output',
    said: ({ files }) => {
      const optional = (files?.outputs ?? []).filter((output) => output.optional === true);
      return optional.length === 0 ? undefined : optional.map(({ name }) => name);
    },
  },
  { name: '`cache` with a key', said: ({ caches }) => caches },
];

const words: readonly NewerWord[] = [
  {
    since: 2,
    name: '`if` or `continue-on-error`',
    said: ofModules(({ condition, continueOnError }) =>
      condition === undefined && continueOnError !== true
        ? undefined
        : [condition ?? null, continueOnError === true],
    ),
  },
  {
    since: 2,
    name: 'a `requires` that differs between items',
    said: ofModules(({ foreach }) => requiresOfItems(foreach)),
  },
  {
    since: 2,
    name: '`only` or `never` of `retry`',
    said: ofModules(({ retry: { only, never } }) =>
      (only ?? never) === undefined ? undefined : [only ?? null, never ?? null],
    ),
  },
  { since: 3, name: '`concurrency`', said: ({ concurrency }) => concurrency },
  { since: 3, name: '`memory` of `retry`', said: ofModules(({ retry }) => retry.memoryFactor) },
  {
    since: 3,
    name: '`after`, or a matrix of `uses: ./other.yaml`',
    said: ofModules(({ after, together }) =>
      (after ?? together) === undefined ? undefined : [after ?? null, together ?? null],
    ),
  },
  {
    since: 3,
    name: 'a `continue-on-error` that differs between items',
    said: ofModules(({ excusedItems }) => excusedItems),
  },
  {
    since: 3,
    name: 'a whole `matrix` that a module leaves',
    said: ofModules(({ foreach }) =>
      foreach?.source.type === 'value' ? foreach.source.matrix : undefined,
    ),
  },
  ...wordsOfExecution.map(({ name, said }) => ({ since: 3, name, said: ofModules(said) })),
];

/** Whether a node has to be of level 3 to execute it as it says. */
export function needsLevel3(module: ModuleSpec): boolean {
  return wordsOfExecution.some(({ said }) => said(module) !== undefined);
}

/** By module that says something. */
function ofModules(said: (module: ModuleSpec) => unknown): NewerWord['said'] {
  return ({ modules }) => {
    const all = modules.flatMap((module) => {
      const value = said(module);
      return value === undefined ? [] : [[module.name, value] as const];
    });
    return all.length === 0 ? undefined : all;
  };
}

/** The first thing that a run says and versions of this level do not know, for people; undefined when there is none. */
export function unknownAt(level: number, spec: RunSpec): string | undefined {
  return words.find(({ since, said }) => since > level && said(spec) !== undefined)?.name;
}

/** @param word what `unknownAt` found. */
export function needsNewer(word: string): SkeinError {
  return new SkeinError(
    'VERSION_MISMATCH',
    `${word} needs a newer version on every node: update all of them`,
  );
}

/** The specification without what versions of this level do not know. The same one where it says no more. */
export function reducedTo(level: number, given: RunSpec): RunSpec {
  const spec = level < 2 ? withoutOrigin(given) : given;
  const params = level >= 1 ? spec.params : bareParams(spec.params);
  return specAtLevel(params === spec.params ? spec : { ...spec, params }, level);
}

/** Modules of a part, `build/compile`: later versions write what the same file says of them in other words. */
function withoutParts(spec: RunSpec): RunSpec {
  return { ...spec, modules: spec.modules.filter(({ name }) => !name.includes('/')) };
}

/** The same text for two specifications that say the same with these words, whatever the level of the cell was when they came. */
export function newerWords(spec: RunSpec): string {
  const own = withoutParts(spec);
  // What came to a word later may have been left out.
  return jsonText(words.map(({ since, said }) => (said(specAtLevel(own, since)) ?? null) as never));
}
