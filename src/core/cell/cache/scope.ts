/**
 * Decides from a run's spec what a cached module can observe, and therefore what its cache key must
 * cover. The reducer never parses an expression, so this file searches the module's text. A false
 * match only costs a cache miss, and any form that is not recognised counts as reading everything.
 */
import { bundleHashOf } from '../../../records/actions.ts';
import { atLevel } from '../../../records/level.ts';
import { moduleTemplate, type ModuleTemplate } from '../../../records/module.ts';
import { restOf, runRest, type RunRest } from '../../../records/run.ts';
import { hasContext, newerNamesOf } from '../../../records/expression-names.ts';
import { filesOfParam } from '../spec/files.ts';
import { usesItemPaths } from '../spec/item-files.ts';
import { DIGEST_BYTES } from '../spec/limits.ts';
import { declaredParams } from '../spec/source.ts';
import type { ModuleSpec, RunSpec } from '../spec/types.ts';
import { seenParams } from '../spec/visible-params.ts';

/** The level that introduced per-item cache keys. */
export const ITEM_KEYS_LEVEL = 5;

/** The bits of `Outcome.unread`. Each stands for a file that an execution never read. */
export const PARAMS_FILE = 1;
export const PIPELINE_FILE = 2;
export const ALL_UNREAD = PARAMS_FILE | PIPELINE_FILE;

/**
 * The fields that are not hashed as they are, because they cannot change the result of a successful
 * execution. Every other field is part of the key, including any that is added later.
 */
export const unhashedModuleFields: readonly (keyof ModuleTemplate)[] = [
  // The key has the platform and tool versions of the node instead.
  'requires',
  // The key has the module's own item and its base directory instead.
  'foreach',
  // The key has the values that the module gets instead.
  'failedValues',
  // These describe what else the key must cover.
  'cache',
  'cacheHints',
  // These decide whether, when, where and for how long the module runs.
  'timeoutMs',
  'retry',
  'effectful',
  'durationMs',
  'policy',
  'condition',
  'graceMs',
  'affinity',
  'after',
  'together',
  'wait',
  // These apply only to failures.
  'outputsOnFailure',
  'continueOnError',
  'excusedItems',
  // These are only displayed.
  'description',
  'itemNames',
  'legacyName',
  'legacyItemNames',
];

/** The run-level fields that no module can observe. Every other one is part of the key. */
export const unhashedRunFields: readonly (keyof RunRest)[] = [
  'policy',
  'origin',
  'concurrency',
  'resumes',
  'paths',
  'notify',
  'keepFailed',
  'job',
  'unplaceable',
  // The key has the values that a module gets instead.
  'alignsValues',
  // The compiler writes the facts that a module uses into its expressions.
  'git',
  // The key has it only for a module that names it (`visibleTrigger`).
  'trigger',
];

export interface CacheScope {
  /** The fields of the module that are part of the key. */
  readonly fields: Partial<ModuleTemplate>;
  /** The run-level fields that are part of the key, besides parameters and variables. */
  readonly runFields: RunRest;
  /** The parameters that the module receives. */
  readonly visibleParams: RunSpec['params'];
  /**
   * Whether a parameter counts even if the module never reads `SKEIN_PARAMS_FILE`. Only one that
   * decides a list may not: users change any other parameter to make a module run again.
   */
  readonly usesParam: (name: string) => boolean;
  /** Whether the module uses its dependencies' output values of this name. */
  readonly usesValue: (name: string) => boolean;
  /** Whether the other parameters can still be read from `SKEIN_PARAMS_FILE`. */
  readonly hasParamsFile: boolean;
  readonly usesIndex: boolean;
  readonly usesName: boolean;
  readonly usesRunName: boolean;
  /** Whether the module may depend on the pipeline file in a way that no access time shows. */
  readonly usesPipelineFile: boolean;
  /** The digest of each file of a `foreach` over a parameter, in hex, or '' if there are none. */
  readonly itemDigests: string;
}

const scopes = new WeakMap<RunSpec, Map<number, CacheScope>>();

/** Returns the scope of the cached module at position `template`. The result is memoised. */
export function cacheScope(spec: RunSpec, template: number): CacheScope {
  let known = scopes.get(spec);
  if (known === undefined) scopes.set(spec, (known = new Map<number, CacheScope>()));
  let scope = known.get(template);
  if (scope === undefined) known.set(template, (scope = newScope(spec, template)));
  return scope;
}

/** Returns the parameters that an execution of a module receives. */
export function visibleParams(spec: RunSpec, template: number): RunSpec['params'] {
  return spec.modules[template]!.cache === true
    ? cacheScope(spec, template).visibleParams
    : declaredParams(spec.params);
}

/** Matches the expression `trigger` and the environment variables that a trigger sets. */
const NAMES_TRIGGER = /\btrigger\s*[.[)]|SKEIN_TRIGGER|SKEIN_SCHEDULED_TIME/i;

/**
 * Returns the trigger that an execution of a module may see. A cached module sees it only if it is
 * part of its key, so a script cannot make a result from a time that the key leaves out.
 */
export function visibleTrigger(spec: RunSpec, template: number): RunSpec['trigger'] {
  if (spec.trigger === undefined || spec.modules[template]!.cache !== true) return spec.trigger;
  return cacheScope(spec, template).runFields.trigger;
}

/** Whether a module has a hashed field or an expression that earlier levels did not understand. */
export function hasNewerFields(spec: RunSpec, template: number): boolean {
  const { fields, runFields } = cacheScope(spec, template);
  const level = ITEM_KEYS_LEVEL - 1;
  return (
    usesItemPaths(spec.modules[template]!) ||
    newerNamesOf(spec.modules[template]!, spec.env).length > 0 ||
    atLevel(moduleTemplate, level)(fields as ModuleTemplate) !== fields ||
    atLevel(runRest, level)(runFields) !== runFields
  );
}

/** Matches a read-only mount. Reading a file through one does not update its access time. */
const READ_ONLY_MOUNT = /:ro\b|,readonly|ro-bind/;

function newScope(spec: RunSpec, template: number): CacheScope {
  const module = spec.modules[template]!;
  const { name: _name, needs: _needs, ...own } = module;
  const fields = without(own, unhashedModuleFields);
  // Input names are left out, because an input is not a reference to the parameter of that name.
  const text = textsIn([{ ...fields, files: module.files?.outputs }, spec.env]).join('\n');
  const isFunction = bundleHashOf(module.action) !== undefined;
  const { cacheHints: hints } = module;
  // Without hints nothing is known about a function's code, so it may read its whole context.
  const reads = (what: 'params' | 'index' | 'name' | 'list'): boolean =>
    hints?.reads.includes(what) ?? isFunction;
  const params = namesAfter(text, /\bparams\b(?:\s*\.\s*([\w-]+))?/gi);
  const isNamed = (name: string): boolean => params?.has(name.toLowerCase()) ?? true;
  const readsAllParams = reads('params') || text.includes('SKEIN_PARAMS_FILE');
  const values = isFunction ? undefined : namesAfter(text, NEEDS_REFERENCE);
  const usesName =
    reads('name') ||
    text.includes('SKEIN_MODULE') ||
    hasContext(newerNamesOf(module, spec.env), 'module');
  const itemDigests = itemDigestsOf(spec, module);
  // As with a dependency's list, an item does not see the other files of its parameter.
  const list = module.foreach?.source;
  const isListHidden = itemDigests !== '' && !reads('list') && !text.includes('SKEIN_PARAMS_FILE');
  const hidden = list?.type === 'param' && isListHidden ? list.param : undefined;
  const seen = seenParams(spec, template);
  const listParams = new Set(hints?.listParams);
  const file = hints?.pipelineFile.split('/').at(-1) ?? '';
  return {
    fields,
    runFields: {
      ...without(restOf(spec), unhashedRunFields),
      ...(spec.trigger !== undefined && NAMES_TRIGGER.test(text) && { trigger: spec.trigger }),
    },
    visibleParams: Object.fromEntries(
      Object.entries(declaredParams(spec.params)).filter(
        ([name]) => isNamed(name) || (Object.hasOwn(seen, name) && name !== hidden),
      ),
    ),
    usesParam: (name) => readsAllParams || isNamed(name) || !listParams.has(name),
    usesValue: (name) => values?.has(name.toLowerCase()) ?? true,
    hasParamsFile: !isFunction,
    usesIndex: usesName || reads('index') || mentionsIndex(text),
    usesName,
    usesRunName: reads('name') || /\brun\s*(?:\.\s*name\b|[[)])/i.test(text),
    usesPipelineFile: text.includes(file) || /hashFiles/i.test(text) || READ_ONLY_MOUNT.test(text),
    itemDigests,
  };
}

/** Matches `needs`, and captures the output name, `result` or `outcome` of a plain reference. */
const NEEDS_REFERENCE =
  /\bneeds\b(?:(?:\.[\w-]+|\['[^']{0,300}'\])\.(?:outputs\.|(?=result\b|outcome\b))([\w-]+))?/gi;

/**
 * Returns the lower-case names that a pattern captures, or undefined if it also matches without a
 * name, as in `toJSON(params)`.
 */
function namesAfter(text: string, pattern: RegExp): ReadonlySet<string> | undefined {
  const names = new Set<string>();
  for (const [, name] of text.matchAll(pattern)) {
    if (name === undefined) return undefined;
    names.add(name.toLowerCase());
  }
  return names;
}

function mentionsIndex(text: string): boolean {
  return /\bitem\s*(?:\.\s*(?:index\b|\*)|\[(?!'(?!index')[\w-]+'\]))|SKEIN_ITEM_INDEX/i.test(text);
}

function itemDigestsOf({ params }: RunSpec, { foreach, cacheHints }: ModuleSpec): string {
  if (foreach?.source.type !== 'param' || cacheHints === undefined) return '';
  const count = filesOfParam(params, foreach.source.param)?.count ?? 0;
  return cacheHints.itemDigests.length === 2 * DIGEST_BYTES * count ? cacheHints.itemDigests : '';
}

function without<T extends object>(record: T, names: readonly (keyof T)[]): Partial<T> {
  const kept = Object.entries(record).filter(
    ([name, value]) => value !== undefined && !names.includes(name as keyof T),
  );
  return Object.fromEntries(kept) as Partial<T>;
}

/** Returns all strings in a value, at any depth. */
function textsIn(value: unknown): string[] {
  if (typeof value === 'string') return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(textsIn) : [];
}
