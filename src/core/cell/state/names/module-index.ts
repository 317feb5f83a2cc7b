/** Finds modules by exact names in constant time, because a client may ask for each item of a run. */
import type { RunSpec } from '../../spec/types.ts';
import type { ModuleRecord, RunRecord } from '../state.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';

const positionsBySpec = new WeakMap<RunSpec, ReadonlyMap<string, number>>();

/** Returns the module or item with a name such as `encode` or `encode[3]`. */
export function moduleByName(run: RunRecord, name: string): ModuleRecord | undefined {
  const { spec, modules, expansions } = run;
  const positions = getOrCreate(
    positionsBySpec,
    spec,
    () => new Map(spec.modules.map((module, at) => [module.name, at])),
  );
  const position = positions.get(name);
  if (position !== undefined) return modules[position];
  const [, template, item] = /^(.*)\[(0|[1-9]\d*)\]$/s.exec(name) ?? [];
  const expansion =
    template === undefined ? undefined : expansions.get(positions.get(template) ?? -1);
  return expansion !== undefined && Number(item) < expansion.count
    ? modules[expansion.first + Number(item)]
    : undefined;
}
