/** Builds a simulator scenario from a user's pipeline. This file has no side effects. */
import type { UserPipeline } from '../../../sim/browser/user-pipeline.ts';
import type { OwnScenario } from './open-scenario.ts';
import { addressOf, type ClusterSize } from './scenarios.ts';

/**
 * Returns a scenario that submits the run at once.
 * @throws Error if a module fits on no node.
 */
export function pipelineScenario(own: UserPipeline, size: ClusterSize): OwnScenario {
  const { name, pipeline, remarks } = own;
  const wide = pipeline.steps.find(({ cpu = 1 }) => cpu > size.slots);
  if (wide !== undefined)
    throw new Error(
      `Module ${wide.name} requires ${wide.cpu} cpu, but each node has only ${size.slots}. Choose more slots.`,
    );
  return {
    story: addressOf(`0ms+submit+${encodeURIComponent(name)}`, size),
    works: { [name]: pipeline },
    remarks: remarks.map((remark) => `Note: ${remark}.`),
  };
}
