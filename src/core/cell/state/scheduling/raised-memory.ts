/** Raises the memory request of a module that ran out of memory (`retry: { memory: x2 }`). */
import { enforcedRequirement } from './node-capacity.ts';
import { specOf } from '../accessors.ts';
import { nodeFits, pinnedTo, requirementOf } from '../../spec/matching.ts';
import {
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
  type Writable,
} from '../state.ts';

/**
 * Returns the bytes to request for the attempt after an out-of-memory kill, or 0 for no change. The
 * request is capped at the memory of the largest suitable node.
 */
export function memoryForNext(state: CellState, module: ModuleRecord): number {
  const { memoryFactor } = specOf(module).retry;
  const { memory } = module.requirement;
  if (memoryFactor === undefined || memory === 0) return 0;
  const wanted = Math.min(Math.ceil(memory * memoryFactor), mostMemory(state, module));
  return wanted > memory ? wanted : 0;
}

/**
 * Returns the largest memory among the undrained nodes that meet the module's other requirements.
 */
function mostMemory(state: CellState, { requirement }: ModuleRecord): number {
  const without = { ...enforcedRequirement(state, requirement), memory: 0 };
  let most = 0;
  for (const { nodeId, capabilities } of state.sessions.values())
    if (
      capabilities.memory > most &&
      !state.drained.has(nodeId) &&
      nodeFits(without, nodeId, capabilities)
    )
      most = capabilities.memory;
  return most;
}

/**
 * Sets a module's memory request. Call it only while the module has no claim, because a claim has
 * reserved the old amount.
 * @param memory Bytes, or 0 for the amount in the spec.
 */
export function raiseMemory(module: ModuleRecord, memory: number): void {
  const spec = specOf(module);
  const { requires } = spec;
  const run = module.run as Writable<RunRecord>;
  run.raised += Number(memory > 0) - Number(module.memoryRaised > 0);
  Object.assign(module, {
    memoryRaised: memory,
    requirement: pinnedTo(
      requirementOf({
        ...spec,
        requires: { ...module.requirement.requires, memory: memory || requires.memory },
      }),
      module.requirement.node,
    ),
  } satisfies Partial<ModuleRecord>);
}

/**
 * Lowers a memory request that a retry has raised, so that it fits the largest remaining node. The
 * module then does not wait for a node that left or was drained. The request is unchanged if no
 * node has even the amount in the spec.
 * @returns Whether the request was lowered.
 */
export function lowerMemory(state: CellState, module: ModuleRecord): boolean {
  if (module.memoryRaised === 0) return false;
  const own = specOf(module).requires.memory;
  const most = mostMemory(state, module);
  if (most >= module.memoryRaised || most < own) return false;
  raiseMemory(module, most === own ? 0 : most);
  return true;
}

/**
 * Applies `lowerMemory` to all unclaimed modules. Call it after nodes have joined, left or been
 * drained.
 */
export function lowerAllMemory(state: CellState): void {
  for (const run of state.runs.values()) {
    if (run.raised === 0 || isRunFinal(run.phase)) continue;
    for (const module of run.modules)
      if ((module.phase === 'ready' || module.phase === 'waiting') && lowerMemory(state, module))
        (run as Writable<RunRecord>).revision = state.appliedIndex;
  }
}
