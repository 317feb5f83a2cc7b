/**
 * The limits on `foreach` lists that depend on the level. Record shapes declare the current limits,
 * and this file holds specs and results to the lower ones of older nodes and logs.
 */
import { changed } from '../../../../records/level.ts';
import type { ModuleSpec, RunSpec } from '../types.ts';

/** The longest text in a spec that nodes below level 6 can decode. */
const LEGACY_TEXT_LENGTH_MAX = 128 * 1024;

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
