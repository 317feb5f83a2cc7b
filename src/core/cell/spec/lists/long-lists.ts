/**
 * The limits on `foreach` lists that depend on the level. Record shapes declare the current limits,
 * and this file holds specs and results to the lower ones of older nodes and logs.
 */
import { changed } from '../../../../records/level.ts';
import { pathsIn } from '../files/file-names.ts';
import { filesOfParam } from '../files/files.ts';
import { LEGACY_FOREACH_ITEMS_MAX } from '../limits.ts';
import type { ModuleSpec, RunSpec } from '../types.ts';

/** The longest text in a spec that nodes below level 6 can decode. */
const LEGACY_TEXT_LENGTH_MAX = 128 * 1024;

/** Whether nodes below level 6 refuse a spec, because one of its lists is too long for them. */
export function exceedsLegacyLimits({ modules, resumes }: RunSpec): boolean {
  return (
    modules.some((module) => listsOf(module).some(isLong) || hasLongNames(module)) ||
    modules.some(hasLongDigests) ||
    (resumes?.modules ?? []).some(({ items }) => isLong(items) || hasLargePosition(items)) ||
    modules.some(({ excusedItems }) => hasLargePosition(excusedItems))
  );
}

/** Whether a run depends on lists that only level 6 supports. Display names can be dropped. */
export function needsLongLists(spec: RunSpec): boolean {
  const isLongParam = ({ foreach }: ModuleSpec): boolean =>
    foreach?.source.type === 'param' &&
    (filesOfParam(spec.params, foreach.source.param)?.count ?? 0) > LEGACY_FOREACH_ITEMS_MAX;
  const needsPaths = (module: ModuleSpec): boolean =>
    hasLongNames(module) && pathsIn(namesOf(module)) !== undefined;
  return (
    spec.modules.some((module) => isLongParam(module) || needsPaths(module)) ||
    exceedsLegacyLimits({ ...spec, modules: changed(spec.modules, withoutLongNames) })
  );
}

/** Whether the digests of a module's items are too long for nodes below level 6. */
export function hasLongDigests({ cacheHints }: ModuleSpec): boolean {
  return (cacheHints?.itemDigests.length ?? 0) > LEGACY_TEXT_LENGTH_MAX;
}

/** Removes the file names and digests that nodes below level 6 cannot decode. */
export function withoutLongTexts(spec: RunSpec): RunSpec {
  const modules = changed(changed(spec.modules, withoutLongNames), (module) =>
    hasLongDigests(module)
      ? { ...module, cacheHints: { ...module.cacheHints, itemDigests: '' } }
      : module,
  );
  return modules === spec.modules ? spec : { ...spec, modules };
}

function withoutLongNames(module: ModuleSpec): ModuleSpec {
  const { foreach } = module;
  if (foreach?.source.type !== 'param' || !hasLongNames(module)) return module;
  const { names: _names, ...source } = foreach.source;
  return { ...module, foreach: { ...foreach, source } };
}

function namesOf({ foreach }: ModuleSpec): string {
  return (foreach?.source.type === 'param' ? foreach.source.names : undefined) ?? '';
}

function hasLongNames(module: ModuleSpec): boolean {
  return namesOf(module).length > LEGACY_TEXT_LENGTH_MAX;
}

type List = readonly unknown[] | undefined;

function listsOf({ foreach, itemNames, excusedItems }: ModuleSpec): readonly List[] {
  const source = foreach?.source.type === 'list' ? foreach.source : undefined;
  return [source?.values, source?.written, source?.requires, itemNames, excusedItems];
}

function isLong(list: List): boolean {
  return (list?.length ?? 0) > LEGACY_FOREACH_ITEMS_MAX;
}

function hasLargePosition(positions: readonly number[] = []): boolean {
  return positions.some((position) => position > LEGACY_FOREACH_ITEMS_MAX);
}
