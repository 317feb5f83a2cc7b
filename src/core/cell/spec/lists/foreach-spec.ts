/** Reads the `foreach` of a module spec, and validates it against the rest of the run. */
import { filesOf, filesOfParam } from '../files/files.ts';
import type { ModuleSpec, Requires, RunSpec } from '../types.ts';

import type { ForeachSpec, OfflinePolicy } from '../../../../records/module.ts';

export type { ForeachSource, ForeachSpec } from '../../../../records/module.ts';
export { offlinePolicies } from '../../../../records/module.ts';
import { kindOf } from '../../../../records/actions.ts';
import { rowsProblem } from './rows.ts';
import { groupsProblem } from './groups.ts';

/**
 * Checks that a `foreach` refers to a file parameter, or to an output of one of the dependencies.
 * @returns The error message, or ''.
 */
export function foreachProblem(
  { modules, params }: Pick<RunSpec, 'modules' | 'params'>,
  spec: ModuleSpec,
): string {
  const { name, needs, foreach, action } = spec;
  if (spec.groups !== undefined) return groupsProblem(spec) || rowsProblem(spec);
  if (foreach === undefined || foreach.source.type === 'list') return rowsProblem(spec);
  const { source } = foreach;
  if (source.type === 'nodes') return '';
  if (source.type !== 'value' && !kindOf(action).hasFiles)
    return `module ${name}: foreach iterates over files, which registered functions do not support`;
  if (source.type === 'param')
    return filesOfParam(params, source.param) === undefined
      ? `module ${name}: foreach: parameter ${source.param} is not a file or directory`
      : '';
  const { type, module, output } = source;
  const from = modules[module];
  if (from === undefined || !needs.includes(module))
    return `module ${name}: foreach iterates over the output of a module that is not listed in its needs`;
  const isFiles = filesOf(from).outputs.some((declared) => declared.name === output);
  return isFiles === (type === 'files')
    ? ''
    : `module ${name}: foreach: output ${output} of module ${from.name} is ${isFiles ? 'a file output, not a value' : 'not a file output'}`;
}

/**
 * Returns a module's requirements: one per item if the items of its `foreach` differ, otherwise a
 * single one.
 */
export function requiresOf({
  requires,
  foreach,
}: Pick<ModuleSpec, 'requires' | 'foreach'>): readonly Requires[] {
  return requiresOfItems(foreach) ?? [requires];
}

/**
 * Returns the requirements of each item, or undefined if all items have the module's requirements.
 */
export function requiresOfItems(foreach: ForeachSpec | undefined): readonly Requires[] | undefined {
  return foreach?.source.type === 'list' ? foreach.source.requires : undefined;
}

/** Returns the indexes that selected items have in the whole list, if the spec records them. */
export function indexesOfItems(foreach: ForeachSpec | undefined): readonly number[] | undefined {
  return foreach?.source.type === 'list' ? foreach.source.indexes : undefined;
}

/** Whether a module has such indexes and may read them, so that its node needs a tool for them. */
export function needsIndexes(module: ModuleSpec): boolean {
  const { foreach, action, env, files, container, serviceContainers, cacheHints } = module;
  if (indexesOfItems(foreach) === undefined) return false;
  const text = JSON.stringify([
    action,
    env,
    files,
    container,
    serviceContainers,
    module.packages,
    cacheHints?.reads,
  ]);
  return kindOf(action).script === undefined || /index/i.test(text);
}

/** Returns the index that the item at a position of the run's list is given. */
export function indexOfItem({ foreach }: Pick<ModuleSpec, 'foreach'>, item: number): number {
  return indexesOfItems(foreach)?.[item] ?? item;
}

/**
 * Returns the field names of the items in the order written. It is empty unless the spec has a
 * literal list of maps.
 */
export function fieldsOfItems(foreach: ForeachSpec | undefined): readonly string[] {
  return (foreach?.source.type === 'list' ? foreach.source.fields : undefined) ?? [];
}

/**
 * Checks that no module has the name of an item, such as `encode[3]`.
 * @returns The error message, or ''.
 */
export function itemNameProblem(modules: readonly ModuleSpec[]): string {
  const templates = new Set(
    modules.flatMap(({ name, foreach }) => (foreach === undefined ? [] : [name])),
  );
  if (templates.size === 0) return '';
  const clash = modules.find(({ name }) => templates.has(/^(.*)\[\d+\]$/s.exec(name)?.[1] ?? ''));
  return clash === undefined
    ? ''
    : `module ${clash.name} has the same name as an item of a foreach`;
}

/** Returns the `offline` setting of a module with `foreach: nodes`, and otherwise undefined. */
export function offlinePolicyOf({
  foreach,
}: Pick<ModuleSpec, 'foreach'>): OfflinePolicy | undefined {
  return foreach?.source.type === 'nodes' ? foreach.source.offline : undefined;
}

export function runsOnEveryNode(module: Pick<ModuleSpec, 'foreach'>): boolean {
  return offlinePolicyOf(module) !== undefined;
}
