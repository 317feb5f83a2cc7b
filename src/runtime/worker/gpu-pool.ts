/**
 * Assigns this node's GPUs to executions. It alone guarantees that no two share a device: the
 * leader's count can be wrong after a partition, a takeover or a merge.
 */
import { gpusOn, requirementOf } from '../../core/cell/spec/matching.ts';
import type { ModuleSpec } from '../../core/cell/spec/types.ts';
import { chooseGpus } from '../../core/lib/gpus/assignment.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { GpuDevice } from '../../records/gpus.ts';
import type { NodeContext } from '../context.ts';

/** The devices of one execution. */
export interface GpuGrant {
  /** The positions in the node's list of devices. */
  readonly positions: readonly number[];
  /** The value for `Execution.gpus`. */
  readonly devices: readonly GpuDevice[] | undefined;
}

export const NO_GPUS: GpuGrant = { positions: [], devices: undefined };
const HIDDEN: GpuGrant = { positions: [], devices: [] };

export class GpuPool {
  readonly #init: NodeContext['init'];
  readonly #used = new Set<number>();
  /** The executor that may still have a process on each device, least recently used first. */
  readonly #warm = new Map<number, string>();

  constructor(init: NodeContext['init']) {
    this.#init = init;
  }

  /** The positions of the devices that are in use. */
  get used(): number[] {
    return [...this.#used].sort((a, b) => a - b);
  }

  /**
   * Takes the devices that a module needs, or returns undefined if too few are free.
   * @param executorId The module's `executorIdOf`.
   */
  take(module: Pick<ModuleSpec, 'requires' | 'action'>, executorId?: string): GpuGrant | undefined {
    const { capabilities } = this.#init;
    const { gpuDevices = [], hidesGpus } = capabilities;
    if (module.requires.gpu === undefined && hidesGpus !== true) return NO_GPUS;
    const request = gpusOn(requirementOf(module), capabilities);
    if (request === undefined) return HIDDEN;
    const free = this.#freeFor(gpuDevices, executorId);
    const wanted = mutant(this.#init, 'gpu-memory-ignored') ? { ...request, memory: 0 } : request;
    const positions = chooseGpus(gpuDevices, free, wanted)?.sort((a, b) => a - b);
    if (positions === undefined) return undefined;
    for (const at of positions) {
      this.#used.add(at);
      this.#warm.delete(at);
      if (executorId !== undefined) this.#warm.set(at, executorId);
    }
    return { positions, devices: positions.map((at) => gpuDevices[at]!) };
  }

  /**
   * Returns the free devices, least memory first, as the planner expects. Among devices of one size,
   * those of this executor come first, and those of other executors last.
   */
  #freeFor(devices: readonly GpuDevice[], executorId: string | undefined): number[] {
    const byAge = [...this.#warm.keys()];
    const rank = (at: number): number =>
      executorId !== undefined && this.#warm.get(at) === executorId ? -2 : byAge.indexOf(at);
    return [...devices.keys()]
      .filter((at) => !this.#used.has(at))
      .sort((a, b) => devices[a]!.memory - devices[b]!.memory || rank(a) - rank(b));
  }

  /** Frees an execution's devices. A process that stays warm is ended before another module starts. */
  release({ positions }: GpuGrant): void {
    for (const at of positions) this.#used.delete(at);
  }
}
