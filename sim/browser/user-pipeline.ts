/** Converts a user's compiled pipeline for the browser's simulator. */
import type { RunSpec } from '../../src/core/cell/spec/types.ts';
import {
  DECLARED_DURATIONS,
  defaultDurationRemark,
  durationOf,
} from '../own-pipeline/durations.ts';
import { remarksOn } from '../own-pipeline/remarks.ts';
import { simulatedRun, without } from '../own-pipeline/simulated.ts';
import type { SimPipeline } from './pipelines.ts';

export interface UserPipeline {
  readonly name: string;
  readonly pipeline: SimPipeline;
  /** Notes on what is not simulated. */
  readonly remarks: readonly string[];
}

export function userPipeline(spec: RunSpec): UserPipeline {
  const { name, modules, ...settings } = simulatedRun(spec, DECLARED_DURATIONS);
  const steps = modules.map((module, at) => ({
    name: module.name,
    needs: module.needs,
    durationMs: durationOf(DECLARED_DURATIONS, spec.modules[at]!),
    cpu: module.requires.cpu,
    settings: without(module, ['name', 'needs', 'action', 'requires']),
  }));
  const remarks = remarksOn(spec);
  const undeclared = defaultDurationRemark(DECLARED_DURATIONS, spec.modules);
  if (undeclared !== '') remarks.push(`${undeclared} (set it with the key \`duration\`)`);
  return { name, pipeline: { steps, settings }, remarks };
}
