/** Derives the limits of modules from their `requires` and from what the node has. */
import type { JobHead } from '../../shared/messages.ts';

const MIB = 2 ** 20;

/** The node keeps this share of the memory for itself and the system, within the bounds below. */
const NODE_MEMORY_SHARE = 1 / 8;
const NODE_MEMORY_MIN = 384 * MIB;
const NODE_MEMORY_MAX = 2048 * MIB;

/**
 * A module without `requires.memory` may use this share of the modules' memory. One that allocates
 * without end thus usually meets its own limit before it starves its neighbours.
 */
const UNDECLARED_MEMORY_SHARE = 3 / 4;

/** A module may have this many processes and threads per CPU slot, and never fewer. */
const PROCESSES_PER_SLOT = 4096;
/** The node keeps this many processes and threads for itself and its launchers. */
const NODE_PROCESSES = 1024;

/** The kernel's default `cpu.weight`, which stands for one slot, and its maximum. */
const WEIGHT_PER_SLOT = 100;
const WEIGHT_MAX = 10_000;
/** The node's weight against the default weight of all modules together. */
export const NODE_CPU_WEIGHT = 1000;

/**
 * The amounts by which a module's `oom_score_adj` exceeds the node's. The kernel adds that many
 * thousandths of the memory to a process's size, and kills the largest. Under limits, a module
 * without a reservation therefore dies before one that is within its own.
 */
const OOM_SCORES = { unlimited: 500, declared: 50, undeclared: 1000 };
export const OOM_SCORE_MAX = 1000;

/** What all modules of a node may use together. */
export interface TotalLimits {
  readonly memory: number;
  readonly processes: number;
}

export interface Limits extends TotalLimits {
  /** Whether `memory` is the module's reservation. */
  readonly isDeclared: boolean;
  readonly cpuWeight: number;
}

/** Returns how many of the node's usable bytes are protected from modules. */
export function nodeMemoryOf(usable: number): number {
  const share = Math.min(Math.max(usable * NODE_MEMORY_SHARE, NODE_MEMORY_MIN), NODE_MEMORY_MAX);
  return Math.floor(Math.min(share, usable / 2));
}

/** Returns how many of the node's usable bytes all modules together may use under limits. */
export function moduleMemoryMax(usable: number): number {
  return usable - nodeMemoryOf(usable);
}

/** @param usable What the node and its modules may use together. */
export function totalLimitsOf({ memory, processes }: TotalLimits): TotalLimits {
  return {
    memory: moduleMemoryMax(memory),
    processes: Math.ceil(Math.max(processes - NODE_PROCESSES, processes / 2)),
  };
}

export function limitsOf(
  { cpu = 1, memory = 0 }: Pick<JobHead, 'cpu' | 'memory'>,
  total: TotalLimits,
): Limits {
  return {
    memory: Math.ceil(memory > 0 ? memory : total.memory * UNDECLARED_MEMORY_SHARE),
    isDeclared: memory > 0,
    cpuWeight: Math.min(Math.max(Math.round(cpu * WEIGHT_PER_SLOT), 1), WEIGHT_MAX),
    // A fork bomb leaves half of the processes to its neighbours.
    processes: Math.ceil(Math.min(Math.max(cpu, 1) * PROCESSES_PER_SLOT, total.processes / 2)),
  };
}

/** Returns the `oom_score_adj` of a module's processes. */
export function oomScoreOf(limits: Limits | undefined, nodeScore: number): number {
  const kind = limits === undefined ? 'unlimited' : limits.isDeclared ? 'declared' : 'undeclared';
  // A module must not inherit the protection that an operator has given the node.
  return Math.min(Math.max(nodeScore, 0) + OOM_SCORES[kind], OOM_SCORE_MAX);
}
