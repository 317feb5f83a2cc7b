/** Adds requirements for built-in tools, which stand for features of Skein itself, to a module. */
import {
  needsIndexes,
  requiresOfItems,
  runsOnEveryNode,
} from '../../core/cell/spec/lists/foreach-spec.ts';
import { newerNamesOf } from '../../records/expression-names.ts';
import {
  CONTEXTS_TOOL,
  CPUS_TOOL,
  ENGINE_TOOL,
  EVERY_NODE_TOOL,
  FINAL_ERRORS_TOOL,
  GROUPS_TOOL,
  ITEM_INDEXES_TOOL,
  ITEM_PATHS_TOOL,
  LEVEL_3_TOOL,
  LONG_LISTS_TOOL,
  NEWER_TABLES_TOOL,
  PACKAGES_TOOL,
  PYTHON_TOOL,
  SANDBOX_TOOL,
  SECRETS_TOOL,
  SOURCE_TOOL,
  STEPS_TOOL,
  STRICT_CACHE_TOOL,
  TABLES_TOOL,
} from '../../core/cell/spec/builtin-tools.ts';
import { hasLongDigests } from '../../core/cell/spec/lists/long-lists.ts';
import { SOURCE_VARIABLE } from '../../core/cell/spec/files/source.ts';
import type { ModuleSpec, Requires, RunSpec } from '../../core/cell/spec/types.ts';
import { usesItemPaths } from '../../core/cell/spec/files/item-files.ts';
import { containersOf } from '../../records/container.ts';
import { usesTables } from '../../core/cell/spec/lists/rows.ts';
import { filesOfParam } from '../../core/cell/spec/files/files.ts';
import { shareTool } from '../../core/cell/spec/shares/share-path.ts';
import { hasNewerTable } from '../../core/cell/spec/lists/table-outputs.ts';
import { CPUS_VARIABLE } from '../../core/cell/cache/cpu-count.ts';
import { scriptOf } from '../../records/actions.ts';
import { namesFinalErrors } from '../../core/cell/spec/task-modules.ts';
import { textsIn } from '../../core/cell/cache/references.ts';

/**
 * Adds the built-in tool of each feature that the module uses to its `requires.tools`. A node that
 * lacks a tool is not assigned the module. Cache keys and stored runs include these names.
 * @param uvBundles The Python bundles whose dependencies uv must install.
 * @param env The variables of the pipeline.
 */
export function withBuiltinTools(
  module: ModuleSpec,
  uvBundles: readonly string[] = [],
  env: ModuleSpec['env'] = {},
  params: RunSpec['params'] = {},
): ModuleSpec {
  // HTTP workers have no tools, and no node is assigned their modules.
  if (module.action.type === 'worker') return module;
  const { requires, foreach, files, hasFinalErrors = namesFinalErrors(module) } = module;
  const shares = [...(files?.inputs ?? []), foreach?.source].flatMap((input) =>
    input && 'param' in input ? (filesOfParam(params, input.param)?.share ?? []) : [],
  );
  const own = {
    ...Object.fromEntries(shares.map(({ name }) => [shareTool(name), '*'])),
    ...(needsIndexes(module) ? { [ITEM_INDEXES_TOOL]: '*' } : {}),
    ...(runsOnEveryNode(module) && { [EVERY_NODE_TOOL]: '*' }),
    ...(usesTables(module) && { [TABLES_TOOL]: '*' }),
    ...(hasNewerTable(module) && { [NEWER_TABLES_TOOL]: '*' }),
    ...(module.groups && { [GROUPS_TOOL]: '*' }),
    ...(readsCpuCount(module, env) && { [CPUS_TOOL]: '*' }),
    ...(hasLongDigests(module) && { [LONG_LISTS_TOOL]: '*' }),
    ...(usesItemPaths(module) ? { [ITEM_PATHS_TOOL]: '*' } : {}),
    ...(files?.inputs.some(({ variable }) => variable === SOURCE_VARIABLE) === true
      ? { [SOURCE_TOOL]: '*' }
      : {}),
    ...(containersOf(module).length === 0 ? {} : { [ENGINE_TOOL]: '*' }),
    ...(module.sandbox === true ? { [SANDBOX_TOOL]: '*' } : {}),
    ...(needsEarlyFeatures(module) ? { [LEVEL_3_TOOL]: '*' } : {}),
    ...(module.action.type === 'steps' ? { [STEPS_TOOL]: '*' } : {}),
    ...(module.action.type === 'python' ? { [PYTHON_TOOL]: '*' } : {}),
    ...(module.action.type === 'python' && !module.packages && { python3: '>=3.9' }),
    ...(module.packages && { [PACKAGES_TOOL]: '*' }),
    ...(module.action.type === 'python' && uvBundles.includes(module.action.bundle) && { uv: '*' }),
    ...(hasFinalErrors && { [FINAL_ERRORS_TOOL]: '*' }),
    ...(module.strictCache === true && { [STRICT_CACHE_TOOL]: '*' }),
    ...(module.secrets === undefined ? {} : { [SECRETS_TOOL]: '*' }),
    ...(module.temporaryHome === true || newerNamesOf(module, env).length > 0
      ? { [CONTEXTS_TOOL]: '*' }
      : {}),
  };
  if (Object.keys(own).length === 0) return module;
  const withOwn = (all: Requires): Requires => ({ ...all, tools: { ...own, ...all.tools } });
  const ofItems = requiresOfItems(foreach)?.map(withOwn);
  return {
    ...module,
    requires: withOwn(requires),
    ...(hasFinalErrors && { hasFinalErrors }),
    ...(foreach?.source.type !== 'list' || ofItems === undefined
      ? {}
      : { foreach: { ...foreach, source: { ...foreach.source, requires: ofItems } } }),
  };
}

function readsCpuCount(
  { action, env, cacheHints }: ModuleSpec,
  pipelineEnv: ModuleSpec['env'],
): boolean {
  if (scriptOf(action) === undefined) return false;
  if (cacheHints?.readsCpus === true) return true;
  return textsIn([action, env, pipelineEnv]).some((text) => text.includes(CPUS_VARIABLE));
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

/** Whether a module uses one of the features for which stored specs name `LEVEL_3_TOOL`. */
function needsEarlyFeatures(module: ModuleSpec): boolean {
  return (
    module.graceMs !== undefined ||
    module.caches !== undefined ||
    module.files?.outputs.some(({ optional }) => optional === true) === true ||
    readsCombinedResult(module) ||
    hasCombinedInput(module)
  );
}
