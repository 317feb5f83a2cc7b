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
  /** The devices as the host last listed them. A lost one is undefined. */
  #listed: readonly (GpuDevice | undefined)[];

  constructor(init: NodeContext['init']) {
    this.#init = init;
    this.#listed = init.capabilities.gpuDevices ?? [];
  }

  /** The positions of the devices that are not free, because they are in use or withdrawn. */
  get used(): number[] {
    return [...new Set([...this.#used, ...this.withdrawn])].sort((a, b) => a - b);
  }

  /** The positions of the devices that the host no longer lists. */
  get withdrawn(): number[] {
    return [...this.#listed.keys()].filter((at) => this.#listed[at] === undefined);
  }

  update(listed: readonly (GpuDevice | undefined)[]): void {
    this.#listed = listed;
  }

  /**
   * Takes the devices that a module needs, or returns undefined if too few are free.
   * @param executorId The module's `executorIdOf`.
   * @param takesLargest By default, the large devices are left for the modules that need them.
   */
  take(
    module: Pick<ModuleSpec, 'requires' | 'action'>,
    executorId?: string,
    takesLargest = false,
  ): GpuGrant | undefined {
    const { capabilities } = this.#init;
    const { gpuDevices = [], hidesGpus } = capabilities;
    if (module.requires.gpu === undefined && hidesGpus !== true) return NO_GPUS;
    const request = gpusOn(requirementOf(module), capabilities);
    if (request === undefined) return HIDDEN;
    const free = this.#freeFor(gpuDevices, executorId, takesLargest);
    const wanted = mutant(this.#init, 'gpu-memory-ignored') ? { ...request, memory: 0 } : request;
    const positions = chooseGpus(gpuDevices, free, wanted)?.sort((a, b) => a - b);
    if (positions === undefined) return undefined;
    for (const at of positions) {
      this.#used.add(at);
      this.#warm.delete(at);
      if (executorId !== undefined) this.#warm.set(at, executorId);
    }
    return { positions, devices: positions.map((at) => this.#listed[at]!) };
  }

  /**
   * Returns the free devices, ordered by memory. Among devices of one size, those of this executor
   * come first, and those of other executors last.
   */
  #freeFor(
    devices: readonly GpuDevice[],
    executorId: string | undefined,
    takesLargest: boolean,
  ): number[] {
    const order = takesLargest ? -1 : 1;
    const byAge = [...this.#warm.keys()];
    const rank = (at: number): number =>
      executorId !== undefined && this.#warm.get(at) === executorId ? -2 : byAge.indexOf(at);
    return [...devices.keys()]
      .filter((at) => !this.#used.has(at) && this.#listed[at] !== undefined)
      .sort((a, b) => order * (devices[a]!.memory - devices[b]!.memory) || rank(a) - rank(b));
  }

  /** Frees an execution's devices. A process that stays warm is ended before another module starts. */
  release({ positions }: GpuGrant): void {
    for (const at of positions) this.#used.delete(at);
  }
}
