/**
 * Decides from a run's spec what a module is given. The same answer builds its execution and its
 * cache key, so whatever is left out of the key is also withheld from the module.
 */
import { bundleHashOf, scriptOf } from '../../../records/actions.ts';
import { hasContext, newerNamesOf } from '../../../records/expression-names.ts';
import type { ModuleTemplate } from '../../../records/module.ts';
import { restOf, type RunRest } from '../../../records/run.ts';
import { declaredParams } from '../spec/files/source.ts';
import type { ModuleSpec, RunSpec } from '../spec/types.ts';
import { releasedScope } from '../../../upgrade/state/cache/scope.ts';
import { tableParams } from '../spec/lists/rows.ts';
import {
  conversionsIn,
  withoutConversions,
  type CellConversion,
} from '../spec/lists/cell-conversions.ts';
import { NEEDS_REFERENCE, namesAfter, mentionsIndex, textsIn } from './references.ts';

/**
 * The fields that are not hashed as they are, because they cannot change the result of a successful
 * execution. Every other field is part of the key, including any that is added later.
 */
export const unhashedModuleFields: readonly (keyof ModuleTemplate)[] = [
  // The key has the node's platform and tool versions, and the memory and threads given, instead.
  'requires',
  // The key has the module's own item and its base directory instead.
  'foreach',
  'groups',
  // The key has the values that the module gets instead.
  'failedValues',
  // If the function is known to need these files, the text of its bundle has their digest.
  'npmPackages',
  // These describe what else the key must cover.
  'cache',
  'cacheHints',
  // These decide whether, when, where and for how long the module runs.
  'timeoutMs',
  'retry',
  'hasFinalErrors',
  'effectful',
  'hasNoEffects',
  'durationMs',
  'policy',
  'condition',
  'graceMs',
  'affinity',
  'after',
  'together',
  'independentRows',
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
  'debounce',
  'unique',
  'jobLimits',
  'hasInputFile',
  'repairs',
  'continuedKeys',
  'isFailedJob',
  'hasAffectedBase',
  'waitsInOrder',
  'isDeliveredPush',
  'deadlineMs',
  'resumes',
  'paths',
  'notify',
  'keepFailed',
  'retention',
  'job',
  'occasion',
  'unplaceable',
  'tableWarnings',
  'readerNode',
  'isReaderLocal',
  'oneCopy',
  'watched',
  'delivers',
  'given',
  'noCache',
  'repeats',
  // The key has the values that a module gets instead.
  'alignsValues',
  'omitsFailedItems',
  'keepsTypes',
  'typedParams',
  // The compiler writes the facts that a module uses into its expressions.
  'git',
  // The key has it only for a module that names it (`visibleTrigger`).
  'trigger',
];

export interface CacheScope {
  /** The fields of the module that are part of the key. */
  readonly fields: Partial<ModuleTemplate>;
  /** The conversions of cells that `fields` leaves out. Each counts only for some rows. */
  readonly conversions: readonly CellConversion[];
  /** The run-level fields that are part of the key, besides parameters and variables. */
  readonly runFields: RunRest;
  /** The parameters that the module receives. */
  readonly visibleParams: RunSpec['params'];
  /** Whether the module's definition refers to a parameter. */
  readonly namesParam: (name: string) => boolean;
  /**
   * The parameters whose values count only if a function reads one of them. They are those that
   * decide a list, because users change any other parameter to make modules run again.
   */
  readonly watchedParams: readonly string[];
  /** Whether an expression of the module reads its dependencies' output values of this name. */
  readonly namesValue: (name: string) => boolean;
  /** Whether an expression of the module reads anything from its dependencies. */
  readonly namesNeeds: boolean;
  /** Whether the module is a function, whose runner reports what it reads from its context. */
  readonly isFunction: boolean;
  /** Whether the module's definition or scripts mention its item's position. */
  readonly namesIndex: boolean;
  readonly namesModule: boolean;
  readonly namesRun: boolean;
  /** Whether an item is not given its position. */
  readonly hidesIndex: boolean;
  /** The digest of each file of a `foreach` over a parameter, in hex, or '' if there are none. */
  readonly itemDigests: string;
}

const scopes = new WeakMap<RunSpec, Map<number, CacheScope>>();

/** Returns the scope of the module at position `template`. The result is memoised. */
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

/**
 * Returns the trigger that an execution of a module may see. A cached module sees it only if it is
 * part of its key, so a script cannot make a result from a time that the key leaves out.
 */
export function visibleTrigger(spec: RunSpec, template: number): RunSpec['trigger'] {
  if (spec.trigger === undefined || spec.modules[template]!.cache !== true) return spec.trigger;
  return cacheScope(spec, template).runFields.trigger;
}

/** Returns the parameters that a strict module is not given, and whether its position is withheld. */
export function withheldFrom(
  spec: RunSpec,
  template: number,
): { readonly params: readonly string[]; readonly index: boolean } {
  const { namesParam, hidesIndex } = cacheScope(spec, template);
  const params = Object.keys(declaredParams(spec.params)).filter((name) => !namesParam(name));
  return { params, index: hidesIndex };
}

/** Returns the path of the source file that a module is not given, or ''. */
export function withheldFile({ strictCache, cacheHints }: ModuleSpec): string {
  return strictCache === true ? (cacheHints?.pipelineFile ?? '') : '';
}

/** Whether uv installs a module's packages, so that only its node can complete its key. */
export function usesPackages({ action, requires }: ModuleSpec): boolean {
  return action.type === 'python' && Object.hasOwn(requires.tools, 'uv');
}

/**
 * Whether an item may do other work at another position.
 * @param isUnread Whether its runner has reported that the function did not read the position.
 */
export function mayUseIndex(spec: RunSpec, template: number, isUnread: boolean): boolean {
  const { namesIndex, hidesIndex } = cacheScope(spec, template);
  const hasContextObject = scriptOf(spec.modules[template]!.action) === undefined;
  return namesIndex || (hasContextObject && !hidesIndex && !isUnread);
}

function newScope(spec: RunSpec, template: number): CacheScope {
  const module = spec.modules[template]!;
  const { name: _name, needs: _needs, ...own } = withoutConversions(module);
  const fields = without(own, unhashedModuleFields);
  // A module that is not strict is given what the old keys assume, so that their results are valid.
  const given = releasedScope(spec, template);
  const isStrict = module.strictCache === true;
  const isFunction = bundleHashOf(module.action) !== undefined;
  const texts = textsIn([fields, spec.env]);
  const text = texts.join('\n');
  const code = texts.flatMap(expressionsIn).join('\n');
  const params = namesIn(code, /\bparams\b(?:\s*\.\s*([\w-]+))?/gi);
  const namesParam = !isStrict && text.includes('SKEIN_PARAMS_FILE') ? () => true : params;
  const inScripts = isFunction ? [] : (module.cacheHints?.reads ?? []);
  const readsModule = hasContext(newerNamesOf(module, spec.env), 'module');
  const namesModule = readsModule || text.includes('SKEIN_MODULE') || inScripts.includes('name');
  // Every property of a row is a column, even `item.index`.
  const hasIndex = (some: string): boolean =>
    mentionsIndex(module.rows === undefined ? some : some.replaceAll(/\bitem\b/gi, ''));
  // The name of an item contains its position.
  const namesIndex = isStrict
    ? readsModule || hasIndex(code)
    : namesModule || hasIndex(text) || inScripts.includes('index');
  const declared = Object.entries(declaredParams(spec.params));
  const lists = isFunction && !isStrict ? (module.cacheHints?.listParams ?? []) : [];
  // Unlike other files, a table stays hidden from a command that merely contains its name as a word.
  const hiddenTables =
    isFunction || inScripts.includes('params')
      ? []
      : tableParams(spec).filter((name) => !namesParam(name));
  return {
    fields,
    conversions: hashedConversions(module),
    runFields: { ...without(restOf(spec), unhashedRunFields), ...given.runFields },
    visibleParams: isStrict
      ? Object.fromEntries(declared.filter(([name]) => namesParam(name)))
      : hiddenTables.length > 0
        ? (without(given.visibleParams, hiddenTables) as RunSpec['params'])
        : given.visibleParams,
    namesParam,
    watchedParams: lists.filter((name) => !namesParam(name)),
    namesValue: namesIn(code, NEEDS_REFERENCE),
    namesNeeds: /\bneeds\b/i.test(code),
    isFunction,
    namesIndex,
    namesModule,
    namesRun: namesIn(code, /(?<![\w.-])run(?![\w-])(?:\s*\.\s*([\w-]+))?/gi)('name'),
    hidesIndex: isStrict && !namesIndex,
    itemDigests: given.itemDigests,
  };
}

/** Returns the conversions of cells that can change a module's result. */
export function hashedConversions(module: ModuleSpec): CellConversion[] {
  if (module.rows === undefined) return [];
  return textsIn(without(module, unhashedModuleFields)).flatMap(conversionsIn);
}

/**
 * Returns the text from a template's first expression to the end of its last one, with `a['b']`
 * written as `a.b`.
 */
function expressionsIn(template: string): string[] {
  const start = template.indexOf('${{');
  if (start === -1) return [];
  return [template.slice(start, template.lastIndexOf('}}')).replaceAll(/\['([\w-]+)'\]/g, '.$1')];
}

/** Returns a test for the names that a pattern captures. A match without a name stands for all. */
function namesIn(code: string, pattern: RegExp): (name: string) => boolean {
  const names = namesAfter(code, pattern);
  return (name) => names?.has(name.toLowerCase()) ?? true;
}

function without<T extends object>(record: T, names: readonly (keyof T)[]): Partial<T> {
  const kept = Object.entries(record).filter(
    ([name, value]) => value !== undefined && !names.includes(name as keyof T),
  );
  return Object.fromEntries(kept) as Partial<T>;
}
