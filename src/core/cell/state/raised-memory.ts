/** More memory for a module that had too little (`retry: { memory: x2 }`). */
import { specOf } from './accessors.ts';
import { fits, requirementOf } from '../spec/matching.ts';
import {
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
  type Writable,
} from './state.ts';

/**
 * What its next attempt is to ask for, after the system has killed it for want of memory: no more than the largest node has
 * that could execute it otherwise. @returns bytes; 0 = as much as before.
 */
export function memoryForNext(state: CellState, module: ModuleRecord): number {
  const { memoryFactor } = specOf(module).retry;
  const { memory } = module.requirement;
  if (memoryFactor === undefined || memory === 0) return 0;
  const wanted = Math.min(Math.ceil(memory * memoryFactor), mostMemory(state, module));
  return wanted > memory ? wanted : 0;
}

/** Of the nodes that get work and could execute it but for its memory. */
function mostMemory(state: CellState, { requirement }: ModuleRecord): number {
  const without = { ...requirement, memory: 0 };
  let most = 0;
  for (const { nodeId, capabilities } of state.sessions.values())
    if (capabilities.memory > most && !state.drained.has(nodeId) && fits(without, capabilities))
      most = capabilities.memory;
  return most;
}

/** Only while it has no claim, which has reserved what it asked for before. @param memory 0 = what its specification says */
export function raiseMemory(module: ModuleRecord, memory: number): void {
  const { requires, action } = specOf(module);
  const run = module.run as Writable<RunRecord>;
  run.raised += Number(memory > 0) - Number(module.memoryRaised > 0);
  Object.assign(module, {
    memoryRaised: memory,
    requirement: requirementOf({
      requires: { ...module.requirement.requires, memory: memory || requires.memory },
      action,
    }),
  } satisfies Partial<ModuleRecord>);
}

/**
 * The node that had so much is gone or drained: it asks for what there is, and does not wait for that node. Where no node has
 * what its specification says, it waits as any other module. @returns whether it asks for less now
 */
export function lowerMemory(state: CellState, module: ModuleRecord): boolean {
  if (module.memoryRaised === 0) return false;
  const own = specOf(module).requires.memory;
  const most = mostMemory(state, module);
  if (most >= module.memoryRaised || most < own) return false;
  raiseMemory(module, most === own ? 0 : most);
  return true;
}

/** After nodes came, went or were drained. */
export function lowerAllMemory(state: CellState): void {
  for (const run of state.runs.values()) {
    if (run.raised === 0 || isRunFinal(run.phase)) continue;
    for (const module of run.modules)
      if ((module.phase === 'ready' || module.phase === 'waiting') && lowerMemory(state, module))
        (run as Writable<RunRecord>).revision = state.appliedIndex;
  }
}
