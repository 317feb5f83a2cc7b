/**
 * The parts of a specification that tell two requests apart. A stored run may have been accepted by
 * a cell of any level. That cell either refused a field that it did not know, or dropped it. So the
 * fields of level 0 and the refused ones are compared, and all others are ignored.
 *
 * When `added(…, refuse(…))` of a field becomes `trailing(…)`, list the field here.
 */
import { bareParams, submittedFiles } from '../../core/cell/spec/files/files.ts';
import { usesItemPaths } from '../../core/cell/spec/files/item-files.ts';
import { withoutOrigin } from '../../core/cell/spec/files/source.ts';
import { LEVEL_MIN } from '../../core/cell/spec/level.ts';
import {
  indexesOfItems,
  needsIndexes,
  requiresOf,
  requiresOfItems,
} from '../../core/cell/spec/lists/foreach-spec.ts';
import { usesTables } from '../../core/cell/spec/lists/rows.ts';
import { hasNewerTable } from '../../core/cell/spec/lists/table-outputs.ts';
import type { ModuleSpec, RunSpec } from '../../core/cell/spec/types.ts';
import { versionedFingerprint } from '../../core/cell/spec/versioned-fields.ts';
import { jsonText } from '../../core/lib/json-text.ts';
import { scriptOf } from '../../records/actions.ts';
import { changed, withoutFields } from '../../records/level.ts';
import { moduleTemplate } from '../../records/module.ts';
import { requiresNpmPackages } from '../../records/npm-packages.ts';
import { runRest, specAtLevel } from '../../records/run.ts';
import { withoutNumberTypesTool } from './dropped-parts.ts';

const bareRun = withoutFields(runRest, () => true);
const bareModule = withoutFields(moduleTemplate, () => true);

/** Returns a specification as a cell of level 0 would have stored it. */
export function firstReleaseForm(given: RunSpec): RunSpec {
  const spec = withoutOrigin(withoutNumberTypesTool(given));
  const modules = changed(changed(spec.modules, withTextItems), bareModule);
  return { ...bareRun(spec), params: bareParams(spec.params), modules };
}

/**
 * Level 0 could not store both a number (3.1) and its original spelling (3.10). Shell commands got
 * the spelling, and functions got the number.
 */
function withTextItems(module: ModuleSpec): ModuleSpec {
  const { action, foreach } = module;
  if (scriptOf(action) === undefined || foreach?.source.type !== 'list') return module;
  const { written } = foreach.source;
  return written === undefined
    ? module
    : { ...module, foreach: { ...foreach, source: { type: 'list', values: written } } };
}

/** Identifies a specification's use of the features that a cell of a lower level refused. */
export function requestFingerprint(given: RunSpec): string {
  const whole = withoutNumberTypesTool(given);
  // Versions compile the modules of reusable pipelines, such as `build/compile`, differently.
  const own = { ...whole, modules: whole.modules.filter(({ name }) => !name.includes('/')) };
  const spec = specAtLevel(own, LEVEL_MIN);
  const modules = spec.modules.flatMap((module) => {
    const used = usedFeatures(featuresOfModule(module));
    return used.length === 0 ? [] : [[module.name, used]];
  });
  return jsonText([usedFeatures(featuresOfRun(spec)), modules, versionedFingerprint(own)] as never);
}

type Features = Readonly<Record<string, unknown>>;

/** A flag that is false counts as not set. */
function usedFeatures(features: Features): unknown[] {
  return Object.entries(features).filter(([, value]) => value !== undefined && value !== false);
}

function featuresOfRun(spec: RunSpec): Features {
  const { params, typedParams = {}, modules, repeats, resumes } = spec;
  return {
    concurrency: spec.concurrency,
    resumedRun: resumes?.run,
    renamed: resumes?.renamed,
    checkpoints: resumes?.checkpoints,
    keepFailed: spec.keepFailed,
    notify: spec.notify,
    unplaceable: spec.unplaceable,
    noCache: spec.noCache,
    repeats: repeats?.some(({ module }) => modules[module]?.cache === true) && repeats,
    hasLargeIntegers: Object.keys(typedParams).some((name) => typeof params[name] === 'string'),
    hasShareFiles: [...submittedFiles(params).values()].some(({ share }) => share !== undefined),
    deadlineMs: spec.deadlineMs,
    retention: spec.retention,
    oneCopy: spec.oneCopy,
    debounce: spec.debounce,
    unique: spec.unique,
  };
}

function featuresOfModule(module: ModuleSpec): Features {
  const { retry, files, foreach, condition, wait } = module;
  const gpus = requiresOf(module).map(({ gpu }) => gpu ?? null);
  const optionalOutputs = (files?.outputs ?? []).map(({ optional }) => optional === true);
  return {
    gpus: gpus.some((gpu) => gpu !== null) && gpus,
    retryOnly: retry.only,
    retryNever: retry.never,
    memoryFactor: retry.memoryFactor,
    optionalOutputs: optionalOutputs.includes(true) && optionalOutputs,
    usesItemPaths: usesItemPaths(module),
    matrix: foreach?.source.type === 'value' && foreach.source.matrix,
    requiresOfItems: requiresOfItems(foreach)?.map((one) => without(one, 'gpu', 'programs')),
    indexes: needsIndexes(module) && indexesOfItems(foreach),
    condition: condition && without(condition, 'written', 'awaitsStop'),
    continueOnError: module.continueOnError,
    graceMs: module.graceMs,
    after: module.after,
    together: module.together,
    caches: module.caches,
    excusedItems: module.excusedItems,
    wait: wait && without(wait, 'isDelay', 'dueAt'),
    secrets: module.secrets,
    container: module.container,
    serviceContainers: module.serviceContainers,
    sandbox: module.sandbox,
    temporaryHome: module.temporaryHome,
    failedValues: module.failedValues,
    strictCache: module.strictCache,
    usesTables: usesTables(module),
    hasNewerTable: hasNewerTable(module),
    packages: module.packages,
    publishes: module.publishes,
    groups: module.groups,
    requiresNpmPackages: requiresNpmPackages(module),
    hasFinalErrors: module.hasFinalErrors,
    fixedPath: module.fixedPath,
    failedFiles: module.failedFiles,
    independentRows: module.independentRows,
  };
}

function without<T extends object>(record: T, ...names: readonly (keyof T)[]): object {
  return Object.fromEntries(
    Object.entries(record).filter(([name]) => !names.includes(name as keyof T)),
  );
}
