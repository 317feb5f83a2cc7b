/** Makes simulated modules choose whether they get the values of failures. */
import type { RunSpec } from '../../src/core/cell/spec/types.ts';
import type { Prng } from '../kernel/prng.ts';

/** Probability that a module sets `failed-values`, in a run whose modules may fail. */
const MODULE_RATE = 0.3;

export function withFailedValues(random: Prng, spec: RunSpec): RunSpec {
  if (!spec.modules.some(({ continueOnError }) => continueOnError === true)) return spec;
  const modules = spec.modules.map((module) =>
    random.chance(MODULE_RATE)
      ? { ...module, failedValues: random.pick(['include', 'omit'] as const) }
      : module,
  );
  return { ...spec, modules };
}
