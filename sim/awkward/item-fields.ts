/**
 * Prepares literal lists for the released levels. There, the item name of a map with several keys
 * depends on the replica unless the list has `fields`, which the pipeline compiler adds.
 */
import { supports } from '../../src/core/cell/spec/level.ts';
import type { ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import { isRecord } from '../../src/records/json.ts';

/** The level that added `fields`. Below it, a map is named alike everywhere only inside a list. */
const FIELDS_LEVEL = 3;

/** @param level The lowest level that a cell may have. */
export function withItemFields(spec: RunSpec, level: number): RunSpec {
  if (supports(level, 'oneForm')) return spec;
  return { ...spec, modules: spec.modules.map((module) => moduleWithFields(module, level)) };
}

function moduleWithFields(module: ModuleSpec, level: number): ModuleSpec {
  const { foreach } = module;
  if (foreach?.source.type !== 'list') return module;
  const { values } = foreach.source;
  const keys = values.map((value) => (isRecord(value) ? Object.keys(value) : []));
  if (keys.every(({ length }) => length <= 1)) return module;
  const change =
    level >= FIELDS_LEVEL
      ? { fields: [...new Set(keys.flat())] }
      : { values: values.map((value) => (isRecord(value) ? [value] : value)) };
  return { ...module, foreach: { ...foreach, source: { ...foreach.source, ...change } } };
}
