/**
 * A pipeline feature that older versions of Skein would not run correctly. A cluster that has such
 * a version refuses the run instead of dropping the feature. Two specs that differ in the feature
 * therefore count as different requests.
 *
 * Most features are fields that are declared with `refuse(…)` (`records/spec-field.ts`). This file
 * has the rules for the others.
 */
import { SkeinError } from '../../../errors.ts';
import { moduleTemplate } from '../../../records/module.ts';
import { runRest, specAtLevel } from '../../../records/run.ts';
import { assert } from '../../lib/assert.ts';
import { declaredRefusals, type DeclaredRefusal } from './declared-refusals.ts';
import { jsonText } from '../../lib/json-text.ts';
import { newerNamesIn, newerNamesOf } from '../../../records/expression-names.ts';
import { bareParams, submittedFiles } from './files/files.ts';
import { indexesOfItems, needsIndexes, offlinePolicyOf, requiresOf } from './lists/foreach-spec.ts';
import { needsLongLists, withoutLongTexts } from './lists/long-lists.ts';
import { withoutOrigin } from './files/source.ts';
import type { ModuleSpec, RunSpec } from './types.ts';
import { usesItemPaths } from './files/item-files.ts';
import { withoutNumberTypesTool } from './python-number-types.ts';
import { usesTables } from './lists/rows.ts';
import { hasNewerTable } from './lists/table-outputs.ts';
import { requiresNpmPackages } from '../../../records/npm-packages.ts';

interface VersionedFeature {
  /** The first level that supports the feature. */
  readonly since: number;
  /** The name of the feature in error messages. */
  readonly name: string;
  /** Returns how a spec uses the feature, or undefined if it does not. */
  readonly usage: (spec: RunSpec) => unknown;
}

/** Below level 6, a list has at most 10,000 items, and fewer if their paths or digests are stored. */
export const LONG_LISTS = 'a `foreach` over such a long list';

export const EVERY_NODE_FEATURE = 'running on every node';

/** The features that are not a field, and the fields that are declared with `refuseByRule(…)`. */
const rules: readonly VersionedFeature[] = [
  {
    since: 3,
    name: '`result` of a reusable pipeline with many modules',
    usage: ofModules((module) => readsCombinedResult(module) || undefined),
  },
  {
    since: 3,
    name: 'an input with files from several modules',
    usage: ofModules((module) => hasCombinedInput(module) || undefined),
  },
  {
    since: 5,
    name: "an expression in `outputs`, or a part of a file item's path",
    usage: ofModules((module) => (usesItemPaths(module) ? true : undefined)),
  },
  {
    since: 5,
    name: '`steps`',
    usage: ofModules(({ action }) => (action.type === 'steps' ? true : undefined)),
  },
  {
    since: 5,
    name: '`requires.gpu`',
    usage: ofModules((module) => {
      const requests = requiresOf(module).map(({ gpu }) => gpu ?? null);
      return requests.some((gpu) => gpu !== null) ? requests : undefined;
    }),
  },
  {
    since: 5,
    name: 'a Python function',
    usage: ofModules(({ action }) => (action.type === 'python' ? true : undefined)),
  },
  {
    since: 5,
    name: 'an expression with `paths`, `module`, `node`, `equals()` or `matches()`',
    usage: ({ modules, env }) => {
      const uses = (module: ModuleSpec): boolean =>
        newerNamesOf(module, env).length > 0 ||
        (module.condition?.open === true &&
          newerNamesIn(`\${{${module.condition.text}}}`).length > 0);
      return modules.some(uses) ? true : undefined;
    },
  },
  {
    since: 5,
    name: '`worker`',
    usage: ofModules(({ action }) => (action.type === 'worker' ? true : undefined)),
  },
  {
    since: 6,
    name: 'an `integer` parameter beyond 2^53 - 1',
    usage: ({ params, typedParams = {} }) =>
      Object.keys(typedParams).some((name) => typeof params[name] === 'string') ? true : undefined,
  },
  {
    since: 6,
    name: '`--rerun` of a cached module',
    usage: ({ repeats, modules }) =>
      repeats?.some(({ module }) => modules[module]?.cache === true) === true ? repeats : undefined,
  },
  {
    since: 6,
    name: 'selecting items of a function, a worker or a cached module',
    usage: ofModules((module) =>
      needsIndexes(module) ? indexesOfItems(module.foreach) : undefined,
    ),
  },
  { since: 6, name: EVERY_NODE_FEATURE, usage: ofModules(offlinePolicyOf) },
  { since: 6, name: LONG_LISTS, usage: (spec) => (needsLongLists(spec) ? true : undefined) },
  { since: 6, name: 'a table', usage: ofModules((module) => usesTables(module) || undefined) },
  {
    since: 6,
    name: 'a file on a share',
    usage: ({ params }) =>
      [...submittedFiles(params).values()].some(({ share }) => share !== undefined)
        ? true
        : undefined,
  },
  {
    since: 7,
    name: '`sheet`, `section`, `comments` or a `boolean` column in an output',
    usage: ofModules((module) => hasNewerTable(module) || undefined),
  },
  {
    since: 8,
    name: 'an npm package that cannot be bundled',
    usage: ofModules((module) => requiresNpmPackages(module) || undefined),
  },
];

/** All features, oldest first. */
const features: readonly VersionedFeature[] = [
  ...rules,
  ...declaredRefusals(runRest, 'run').flatMap((refusal) => featureOf(refusal, (usage) => usage)),
  ...declaredRefusals(moduleTemplate, 'module').flatMap((refusal) => featureOf(refusal, ofModules)),
].sort((a, b) => a.since - b.since);

/**
 * Returns the feature of a refused field, or nothing if `rules` has it already.
 * @param ofSpec Extends a function of the field's record to a whole spec.
 */
function featureOf(
  { since, name, usage }: DeclaredRefusal,
  ofSpec: (usage: (record: object) => unknown) => VersionedFeature['usage'],
): VersionedFeature[] {
  if (usage !== undefined) return [{ since, name, usage: ofSpec(usage) }];
  assert(
    rules.some((rule) => rule.name === name && rule.since === since),
    `${name} needs a rule of level ${since}`,
  );
  return [];
}

function readsCombinedResult({ env, condition }: ModuleSpec): boolean {
  return [condition?.text ?? '', ...Object.values(env)].some((text) =>
    text.includes(`/*'].result`),
  );
}

function hasCombinedInput({ files }: ModuleSpec): boolean {
  const variables = (files?.inputs ?? []).map(({ variable }) => variable);
  return new Set(variables).size < variables.length;
}

/** Whether a module uses a feature of level 3 that its node must support, and not just the leader. */
export function needsLevel3(module: ModuleSpec): boolean {
  return (
    module.graceMs !== undefined ||
    module.caches !== undefined ||
    module.files?.outputs.some(({ optional }) => optional === true) === true ||
    readsCombinedResult(module) ||
    hasCombinedInput(module)
  );
}

/**
 * Extends a per-module `usage` function to a whole spec. The new function returns the name and
 * value of each module that uses the feature, or undefined if none does.
 */
function ofModules(usage: (module: ModuleSpec) => unknown): VersionedFeature['usage'] {
  return ({ modules }) => {
    const all = modules.flatMap((module) => {
      const value = usage(module);
      return value === undefined ? [] : [[module.name, value] as const];
    });
    return all.length === 0 ? undefined : all;
  };
}

/**
 * Returns the name of the first feature that a spec uses and `level` does not support, or
 * undefined.
 */
export function unknownAt(level: number, spec: RunSpec): string | undefined {
  return features.find(({ since, usage }) => since > level && usage(spec) !== undefined)?.name;
}

/**
 * Returns the error for a feature that some node does not support.
 * @param word The result of `unknownAt`.
 */
export function needsNewer(word: string): SkeinError {
  return new SkeinError(
    'VERSION_MISMATCH',
    `${word} needs a newer version on every node; upgrade Skein on all nodes`,
  );
}

/**
 * Removes the fields that `level` does not support from a spec. Returns the same object if it has
 * none.
 */
export function reducedTo(level: number, given: RunSpec): RunSpec {
  const placeable = level < 6 ? withoutLongTexts(withoutNumberTypesTool(given)) : given;
  const spec = level < 2 ? withoutOrigin(placeable) : placeable;
  const params = level >= 1 ? spec.params : bareParams(spec.params);
  return specAtLevel(params === spec.params ? spec : { ...spec, params }, level);
}

/**
 * Removes the modules of reusable pipelines, such as `build/compile`, because different versions
 * compile them differently.
 */
function withoutReusable(spec: RunSpec): RunSpec {
  return { ...spec, modules: spec.modules.filter(({ name }) => !name.includes('/')) };
}

/**
 * Returns a fingerprint of the versioned features that a spec uses. It does not depend on the
 * cell's level at the time of submission.
 */
export function versionedFingerprint(spec: RunSpec): string {
  const own = withoutReusable(withoutNumberTypesTool(spec));
  // Ignore subfields that were added at a later level than the feature itself, because they may
  // have been dropped when the run was submitted.
  return jsonText(
    features.map(({ since, usage }) => (usage(specAtLevel(own, since)) ?? null) as never),
  );
}
