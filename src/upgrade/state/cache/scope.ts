/**
 * What the cache key of level 5 took a module to observe. It must not change: stored results are
 * looked up by it, and it decides which parameters a module is given.
 */
import { bundleHashOf } from '../../../records/actions.ts';
import type { ModuleTemplate } from '../../../records/module.ts';
import type { RunRest } from '../../../records/run.ts';
import { hasContext, newerNamesOf } from '../../../records/expression-names.ts';
import { filesOfParam } from '../../../core/cell/spec/files/files.ts';
import { usesItemPaths } from '../../../core/cell/spec/files/item-files.ts';
import { DIGEST_BYTES } from '../../../core/cell/spec/limits.ts';
import { declaredParams } from '../../../core/cell/spec/files/source.ts';
import type { ModuleSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import { seenParams } from '../../../core/cell/spec/visible-params.ts';
import {
  NEEDS_REFERENCE,
  namesAfter,
  mentionsIndex,
  textsIn,
} from '../../../core/cell/cache/references.ts';

/** The bits of `Outcome.unread`. Each stands for a file that an execution never read. */
export const PARAMS_FILE = 1;
export const PIPELINE_FILE = 2;
export const ALL_UNREAD = PARAMS_FILE | PIPELINE_FILE;

/** The fields of a module that are hashed as they are. */
export const releasedFields: readonly string[] = [
  'action',
  'env',
  'files',
  'checkpoint',
  'caches',
  'secrets',
  'container',
  'serviceContainers',
  'sandbox',
  'temporaryHome',
  'variableSecrets',
] satisfies (keyof ModuleTemplate)[];

export interface ReleasedScope {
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

const scopes = new WeakMap<RunSpec, Map<number, ReleasedScope>>();

/** Returns the scope of the cached module at position `template`. The result is memoised. */
export function releasedScope(spec: RunSpec, template: number): ReleasedScope {
  let known = scopes.get(spec);
  if (known === undefined) scopes.set(spec, (known = new Map<number, ReleasedScope>()));
  let scope = known.get(template);
  if (scope === undefined) known.set(template, (scope = newScope(spec, template)));
  return scope;
}

/** Matches the expression `trigger` and the environment variables that a trigger sets. */
const NAMES_TRIGGER = /\btrigger\s*[.[)]|SKEIN_TRIGGER|SKEIN_SCHEDULED_TIME/i;

/** Whether a module has a hashed field or an expression that level 4 did not understand. */
export function hasNewerFields(spec: RunSpec, template: number): boolean {
  const { fields, runFields } = releasedScope(spec, template);
  const { secrets, container, serviceContainers, sandbox, temporaryHome, variableSecrets } = fields;
  const newer = [
    secrets,
    container,
    serviceContainers,
    sandbox,
    temporaryHome,
    variableSecrets,
    runFields.trigger,
    ...(fields.files?.outputs ?? []).flatMap(({ listsPaths, table }) => [listsPaths, table]),
  ];
  return (
    usesItemPaths(spec.modules[template]!) ||
    newerNamesOf(spec.modules[template]!, spec.env).length > 0 ||
    newer.some((field) => field !== undefined)
  );
}

/** Matches a read-only mount. Reading a file through one does not update its access time. */
const READ_ONLY_MOUNT = /:ro\b|,readonly|ro-bind/;

function newScope(spec: RunSpec, template: number): ReleasedScope {
  const module = spec.modules[template]!;
  const fields: Partial<ModuleTemplate> = Object.fromEntries(
    Object.entries(module).filter(
      ([name, value]) => value !== undefined && releasedFields.includes(name),
    ),
  );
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
    runFields:
      spec.trigger !== undefined && NAMES_TRIGGER.test(text) ? { trigger: spec.trigger } : {},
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

function itemDigestsOf({ params }: RunSpec, { foreach, cacheHints }: ModuleSpec): string {
  if (foreach?.source.type !== 'param' || cacheHints === undefined) return '';
  const count = filesOfParam(params, foreach.source.param)?.count ?? 0;
  return cacheHints.itemDigests.length === 2 * DIGEST_BYTES * count ? cacheHints.itemDigests : '';
}
