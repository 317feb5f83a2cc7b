/** The planner gives a module several GPUs only if they are whole. The reducer does not check that. */
import { lacking, type Requirement } from '../../cell/spec/matching.ts';
import type { Capabilities } from '../../cell/spec/types.ts';
import { suitableGpus } from '../../lib/gpus/assignment.ts';
import { gpuRequestText } from '../../lib/gpus/text.ts';

export function hasWholeGpus(
  { requires: { gpu } }: Requirement,
  { gpuDevices = [] }: Capabilities,
): boolean {
  if (gpu === undefined) return true;
  return suitableGpus(gpuDevices, [...gpuDevices.keys()], gpu).length >= gpu.count;
}

/** Returns everything that keeps the planner from ever choosing a node. */
export function lackingForPlan(requirement: Requirement, capabilities: Capabilities): string[] {
  const lacks = lacking(requirement, capabilities);
  if (lacks.length > 0 || hasWholeGpus(requirement, capabilities)) return lacks;
  return [`${gpuRequestText(requirement.requires.gpu!)} (a module can use only one MIG slice)`];
}
