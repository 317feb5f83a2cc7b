/** Marks the stages of a pipeline with `independent-rows`. */
import { independentRowsProblem } from '../../core/cell/spec/lists/independent-rows.ts';
import type { ModuleSpec, RunSpec } from '../../core/cell/spec/types.ts';
import { isCleanup } from '../../core/cell/state/failed-values/rule.ts';
import { SkeinError } from '../../errors.ts';
import { namesIn } from '../expressions/renaming.ts';

/** @throws SkeinError PIPELINE_INVALID */
export function withIndependentRows(spec: RunSpec): RunSpec {
  const marked = { ...spec, modules: spec.modules.map(asIndependent) };
  const problem = independentRowsProblem(marked);
  if (problem !== '') throw new SkeinError('PIPELINE_INVALID', problem);
  return marked;
}

function asIndependent(module: ModuleSpec): ModuleSpec {
  const { rows, condition } = module;
  // A cleanup reacts to the result of its dependencies as a whole.
  if (!rows?.param || isCleanup(module)) return module;
  // One decision covers all rows, so it cannot be made before they have all ended.
  const readsNeeds =
    condition?.open === true && namesIn(condition.text).some(({ context }) => context === 'needs');
  return { ...module, independentRows: { startsEarly: !readsNeeds } };
}
