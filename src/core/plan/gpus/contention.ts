/** Decides whether a claim may take a node's largest GPUs instead of the smallest that suffice. */
import {
  countOf,
  type CellState,
  type ModuleRecord,
  type SessionRecord,
} from '../../cell/state/state.ts';

/** It may unless another module that cannot use just any device is ready, or on that node. */
export function mayTakeLargestGpus(
  state: CellState,
  { capabilities: { gpuDevices = [] }, claims }: SessionRecord,
  module: ModuleRecord,
): boolean {
  if (!module.requirement.usesGpus) return false;
  if (gpuDevices.every(({ memory }) => memory === gpuDevices[0]!.memory)) return false;
  const competes = (other: ModuleRecord): boolean => {
    const { gpu } = other.requirement.requires;
    return other !== module && gpu !== undefined && (gpu.memory > 0 || gpu.count > 1);
  };
  if ([...claims.values()].some(competes)) return false;
  for (const run of state.runs.values()) {
    if (countOf(run, 'ready') === 0) continue;
    if (run.modules.some((other) => other.phase === 'ready' && competes(other))) return false;
  }
  return true;
}
