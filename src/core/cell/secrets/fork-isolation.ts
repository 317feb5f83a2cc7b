/** Keeps a fork's code off the nodes on which it could read the cluster key. */
import { triggerRow, triggerValueOf } from '../occasions/rows.ts';
import { ISOLATION_TOOL } from '../spec/builtin-tools.ts';
import { supports } from '../spec/level.ts';
import { withTools } from '../spec/python-number-types.ts';
import type { RunSpec } from '../spec/types.ts';
import type { CellState } from '../state/state.ts';
import type { Row } from '../tables/table.ts';
import { isForkBuild } from './builds.ts';

/** @param row The trigger, unless it has been removed. Only an admin's version can waive isolation. */
export function isolatesForks(state: CellState, row: Row | undefined): boolean {
  const value = row && triggerValueOf(row.versions[0]);
  const isWaived = value?.byAdmin === true && value.on.repository?.trustsForks === true;
  return supports(state.level, 'isolatedForks') && !isWaived;
}

/** Applies the trigger's current setting to a new run or a rerun. */
export function withForkIsolation(state: CellState, spec: RunSpec): RunSpec {
  if (!isForkBuild(spec) || !supports(state.level, 'isolatedForks')) return spec;
  const row = triggerRow(state, spec.trigger!.name, spec.occasion!.trigger);
  const required = isolatesForks(state, row) && { [ISOLATION_TOOL]: '*' };
  const modules = spec.modules.map((module) =>
    module.wait === undefined
      ? withTools(module, ({ [ISOLATION_TOOL]: _before, ...tools }) => ({ ...tools, ...required }))
      : module,
  );
  return { ...spec, modules };
}
