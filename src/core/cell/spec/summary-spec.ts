/** Reduces the spec of a finished run to the summary that the cell keeps. */
import { bundleBlobs } from './files/files.ts';
import { SUMMARY_TEXT_LENGTH_MAX } from './limits.ts';
import { anyRequires } from './matching.ts';
import type { ModuleAction, ModuleSpec, RetrySpec, RunSpec } from './types.ts';
import { jsonText } from '../../lib/json-text.ts';
import {
  passthroughFieldsOf,
  type ModuleSummary,
  type PassthroughFields,
} from '../../../records/module.ts';
import { restOf } from '../../../records/run.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';

const noRetry: RetrySpec = { attempts: 1, backoffMs: 0, factor: 1, jitter: false, capMs: 0 };

/** The jobs of a task share its bundles. */
const blobBundles = new WeakMap<RunSpec['bundles'], RunSpec['bundles']>();
const noEnv = {};
const noDescription: PassthroughFields = {};
const noAction: ModuleAction = { type: 'run', command: '' };

/**
 * Returns the reduced spec of a module in a finished run.
 * @param words The descriptive fields that are kept.
 */
export function summaryModule(
  name: string,
  needs: readonly number[],
  words: ModuleSummary = noDescription,
): ModuleSpec {
  return {
    name,
    needs,
    action: noAction,
    env: noEnv,
    requires: anyRequires,
    timeoutMs: 0,
    retry: noRetry,
    effectful: words.wasEffectful === true,
    durationMs: 0,
    ...words,
  };
}

/**
 * Returns a function that selects a module's descriptive fields for the summary of a finished run.
 * If the run's descriptive fields total more than `SUMMARY_TEXT_LENGTH_MAX`, none are kept.
 */
function keptDescriptions(
  modules: readonly ModuleSpec[],
): (module: ModuleSpec) => PassthroughFields {
  const said = modules.map(passthroughFieldsOf).filter((words) => Object.keys(words).length > 0);
  const length = said.reduce((sum, words) => sum + jsonText(words).length, 0);
  return length === 0 || length > SUMMARY_TEXT_LENGTH_MAX
    ? () => noDescription
    : passthroughFieldsOf;
}

/**
 * Returns a function that selects a module's `if`, `continue-on-error` and `wait`, so that they
 * can be shown after the run has finished. If the run's conditions total more than
 * `SUMMARY_TEXT_LENGTH_MAX`, no `if` is kept.
 */
export function keptConditions({ modules }: RunSpec): (position: number) => ModuleSummary {
  const length = modules.reduce(
    (sum, { condition }) => sum + (condition?.text.length ?? 0) + (condition?.written?.length ?? 0),
    0,
  );
  return (position) => {
    const { condition, continueOnError, excusedItems, wait } = modules[position]!;
    if ((condition ?? continueOnError ?? excusedItems ?? wait) === undefined) return noDescription;
    return {
      ...(condition === undefined || length > SUMMARY_TEXT_LENGTH_MAX ? {} : { condition }),
      ...(continueOnError === true ? { continueOnError } : {}),
      ...(excusedItems === undefined ? {} : { excusedItems }),
      ...(wait === undefined ? {} : { wait }),
    };
  };
}

/** Returns the modules that a finished run keeps: names, dependencies and descriptive fields. */
export function summaryModules(
  spec: RunSpec,
  itemNames: (position: number) => ModuleSummary = () => noDescription,
  conditions: (position: number) => ModuleSummary = () => noDescription,
): ModuleSpec[] {
  const words = keptDescriptions(spec.modules);
  return spec.modules.map((module, position) =>
    summaryModule(module.name, module.needs, {
      ...words(module),
      ...(module.legacyName !== undefined && { legacyName: module.legacyName }),
      ...(module.groups && { groups: module.groups }),
      ...(module.independentRows && { independentRows: module.independentRows }),
      ...itemNames(position),
      ...conditions(position),
      ...(module.effectful && { wasEffectful: true }),
    }),
  );
}

/**
 * Returns the spec that a finished run keeps: its reduced modules, its parameters, all of `runRest`,
 * and references to submitted blobs.
 */
export function summarySpec(
  spec: RunSpec,
  modules: readonly ModuleSpec[] = summaryModules(spec),
): RunSpec {
  const { name, params, bundles } = spec;
  return {
    name,
    params,
    env: noEnv,
    bundles: getOrCreate(blobBundles, bundles, () => Object.fromEntries(bundleBlobs(bundles))),
    modules,
    ...restOf(spec),
  };
}
