/** Removes what a cell below level 6 has dropped from a run, besides whole fields. */
import { NUMBER_TYPES_TOOL } from '../../core/cell/spec/builtin-tools.ts';
import { hasLongDigests, SHORT_TEXT_LENGTH_MAX } from '../../core/cell/spec/lists/long-lists.ts';
import { withTools } from '../../core/cell/spec/python-number-types.ts';
import type { ModuleSpec, RunSpec } from '../../core/cell/spec/types.ts';
import { changed } from '../../records/level.ts';

/** Such a cell could not store the types of numbers, and let every node run the modules. */
export function withoutNumberTypesTool(spec: RunSpec): RunSpec {
  const modules = changed(spec.modules, (module) =>
    Object.hasOwn(module.requires.tools, NUMBER_TYPES_TOOL)
      ? withTools(module, ({ [NUMBER_TYPES_TOOL]: _range, ...tools }) => tools)
      : module,
  );
  return modules === spec.modules ? spec : { ...spec, modules };
}

/** Removes the file names and digests that were too long for its nodes. */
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
  return namesOf(module).length > SHORT_TEXT_LENGTH_MAX;
}
