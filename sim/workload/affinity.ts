/** Gives simulated modules an `affinity` for one of their dependencies. */
import type { ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import type { Prng } from '../kernel/prng.ts';

/** Probability that a run has affinities. */
const RUN_RATE = 0.15;
const WAITS_MS = [0, 500, 3000];

export function withAffinities(random: Prng, spec: RunSpec): RunSpec {
  if (!random.chance(RUN_RATE)) return spec;
  const following = (module: ModuleSpec): ModuleSpec =>
    module.needs.length === 0
      ? module
      : {
          ...module,
          affinity: { module: random.pick(module.needs), waitMs: random.pick(WAITS_MS) },
        };
  return { ...spec, modules: spec.modules.map(following) };
}
