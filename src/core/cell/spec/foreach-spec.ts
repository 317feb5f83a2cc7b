/** `foreach` in a specification, and what only the whole of it can tell. */
import { filesOf, filesOfParam } from './files.ts';
import type { ModuleSpec, Requires, RunSpec } from './types.ts';

import type { ForeachSpec } from '../../../records/module.ts';

export type { ForeachSource, ForeachSpec } from '../../../records/module.ts';
import { kindOf } from '../../../records/actions.ts';

/** @returns what is wrong between a module with `foreach` and that whose list it goes over, or ''. */
export function foreachProblem(
  { modules, params }: Pick<RunSpec, 'modules' | 'params'>,
  { name, needs, foreach, action }: ModuleSpec,
): string {
  if (foreach === undefined || foreach.source.type === 'list') return '';
  const { source } = foreach;
  if (source.type !== 'value' && !kindOf(action).hasFiles)
    return `module ${name}: foreach goes over files, which registered functions do not take`;
  if (source.type === 'param')
    return filesOfParam(params, source.param) === undefined
      ? `module ${name}: foreach: parameter ${source.param} is no files`
      : '';
  const { type, module, output } = source;
  const from = modules[module];
  if (from === undefined || !needs.includes(module))
    return `module ${name}: foreach goes over the output of a module that is not among its needs`;
  const isFiles = filesOf(from).outputs.some((declared) => declared.name === output);
  return isFiles === (type === 'files')
    ? ''
    : `module ${name}: foreach: output ${output} of module ${from.name} is ${isFiles ? 'files' : 'not files'}`;
}

/** What a module requires: of one with `foreach` each of its items, where they differ. */
export function requiresOf({
  requires,
  foreach,
}: Pick<ModuleSpec, 'requires' | 'foreach'>): readonly Requires[] {
  return requiresOfItems(foreach) ?? [requires];
}

/** Undefined where all items require what the module does. */
export function requiresOfItems(foreach: ForeachSpec | undefined): readonly Requires[] | undefined {
  return foreach?.source.type === 'list' ? foreach.source.requires : undefined;
}

/** In the order written; none where the items are no maps, or their list is not in the specification. */
export function fieldsOfItems(foreach: ForeachSpec | undefined): readonly string[] {
  return (foreach?.source.type === 'list' ? foreach.source.fields : undefined) ?? [];
}

/** Items are named after their module, `encode[3]`: no other module may have such a name. */
export function itemNameProblem(modules: readonly ModuleSpec[]): string {
  const templates = new Set(
    modules.flatMap(({ name, foreach }) => (foreach === undefined ? [] : [name])),
  );
  if (templates.size === 0) return '';
  const clash = modules.find(({ name }) => templates.has(/^(.*)\[\d+\]$/s.exec(name)?.[1] ?? ''));
  return clash === undefined ? '' : `module ${clash.name} has the name of an item`;
}
