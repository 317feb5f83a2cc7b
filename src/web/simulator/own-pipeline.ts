/** Converts a user's compiled pipeline to a simulator scenario. This file has no side effects. */
import type { RunSpec, SimPipeline } from '../../../sim/browser/pipelines.ts';
import {
  DECLARED_DURATIONS,
  defaultDurationRemark,
  durationOf,
} from '../../../sim/own-pipeline/durations.ts';
import { remarksOn } from '../../../sim/own-pipeline/remarks.ts';
import { simulatedRun, without } from '../../../sim/own-pipeline/simulated.ts';
import type { OwnScenario } from './open-scenario.ts';
import { addressOf, type ClusterSize } from './scenarios.ts';

/**
 * Builds a scenario that submits the run at once.
 * @throws Error if a module fits on no node.
 */
export function pipelineScenario(spec: RunSpec, size: ClusterSize): OwnScenario {
  const wide = spec.modules.find(({ requires }) => requires.cpu > size.slots);
  if (wide !== undefined)
    throw new Error(
      `Module ${wide.name} requires ${wide.requires.cpu} cpu, but each node has only ${size.slots}. Choose more slots.`,
    );
  const { name, modules, ...settings } = simulatedRun(spec, DECLARED_DURATIONS);
  const steps = modules.map((module, at) => ({
    name: module.name,
    needs: module.needs,
    durationMs: durationOf(DECLARED_DURATIONS, spec.modules[at]!),
    settings: without(module, ['name', 'needs', 'action']),
  }));
  const pipeline: SimPipeline = { steps, settings };
  const remarks = remarksOn(spec);
  const undeclared = defaultDurationRemark(DECLARED_DURATIONS, spec.modules);
  if (undeclared !== '') remarks.push(`${undeclared} (set it with the key \`duration\`)`);
  return {
    story: addressOf(`0ms+submit+${encodeURIComponent(name)}`, size),
    works: { [name]: pipeline },
    remarks: remarks.map((remark) => `Note: ${remark}.`),
  };
}
