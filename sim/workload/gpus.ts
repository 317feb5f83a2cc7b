/** Gives simulated nodes GPUs, and modules that request them. */
import type { Capabilities, ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import type { Prng } from '../kernel/prng.ts';

/** Probability that a simulation has GPUs. */
const SEED_RATE = 0.3;
export const SMALL_GPU = 16e9;
export const LARGE_GPU = 80e9;

export interface GpuMix {
  /** Probability that a module requests GPUs. */
  readonly moduleRate: number;
}

export function drawGpus(random: Prng): GpuMix | undefined {
  return random.chance(SEED_RATE) ? { moduleRate: random.pick([0.15, 0.4]) } : undefined;
}

/** Returns the capabilities of a node that has one device of each of these sizes. */
export function gpusOfSizes(sizes: readonly number[], hidesGpus = false): Partial<Capabilities> {
  const gpuDevices = sizes.map((memory, at) => ({
    name: 'simulated',
    memory,
    vendor: 'nvidia' as const,
    id: String(at),
    uuid: '',
    path: '',
  }));
  return { gpus: ['simulated'], gpuDevices, ...(hidesGpus && { hidesGpus }) };
}

/** Draws a node's devices. Every node can serve every request, because any node may be left alone. */
export function drawNodeGpus(random: Prng, slots: number): Partial<Capabilities> {
  const others = Array.from({ length: Math.ceil(slots / 2) }, () =>
    random.pick([SMALL_GPU, LARGE_GPU]),
  );
  return gpusOfSizes([LARGE_GPU, ...others], random.chance(0.5));
}

/** Makes some modules request GPUs. */
export function withGpus(random: Prng, { moduleRate }: GpuMix, spec: RunSpec): RunSpec {
  const requesting = (module: ModuleSpec): ModuleSpec => {
    if (!random.chance(moduleRate)) return module;
    const change = random.pick([
      { gpu: { count: 1, memory: 0 } },
      { gpu: { count: 2, memory: SMALL_GPU } },
      { gpu: { count: 1, memory: LARGE_GPU } },
      { labels: ['gpu'] },
    ]);
    return { ...module, requires: { ...module.requires, ...change } };
  };
  return { ...spec, modules: spec.modules.map(requesting) };
}
