/**
 * `independent-rows` in a spec. A *stage* is a module over a table parameter. Between two stages
 * with `independentRows`, an item depends only on its own rows, and not on the stage as a whole.
 */
import { INDEPENDENT_STAGES_MAX } from '../limits.ts';
import type { RunSpec } from '../types.ts';
import { rowNeeds } from './rows.ts';

type Modules = Pick<RunSpec, 'modules'>;

const NO_NEEDS: readonly number[] = [];

/** Returns the dependencies in which a failed item affects only the items with the same rows. */
export function independentNeeds(spec: Modules, template: number): readonly number[] {
  if (spec.modules[template]!.independentRows === undefined) return NO_NEEDS;
  return rowNeeds(spec, template).filter(
    (need) => spec.modules[need]!.independentRows !== undefined,
  );
}

/** Returns the `independentNeeds` that may still be running when an item starts. */
export function earlyNeeds(spec: Modules, template: number): readonly number[] {
  const startsEarly = spec.modules[template]!.independentRows?.startsEarly === true;
  return startsEarly ? independentNeeds(spec, template) : NO_NEEDS;
}

/** Checks the stages of a submitted run. Returns the error message, or ''. */
export function independentRowsProblem({ modules, policy }: RunSpec): string {
  const stages = modules.filter(({ independentRows }) => independentRows !== undefined);
  if (stages.length === 0) return '';
  if (policy?.barrier === 'wave') return '`independent-rows` cannot be used with `barrier: wave`';
  // The reducer follows a row through its stages by recursion.
  if (stages.length > INDEPENDENT_STAGES_MAX)
    return `with \`independent-rows\`, at most ${INDEPENDENT_STAGES_MAX} modules can iterate over a table, but ${stages.length} do`;
  // The summary of a finished run has `independentRows` without `rows` and `foreach`.
  const other = stages.find(
    ({ rows, foreach }) => (rows ?? foreach) && (!rows?.param || foreach?.source.type !== 'list'),
  );
  return other === undefined
    ? ''
    : `module ${other.name} has independent rows, but does not iterate over a table parameter`;
}
