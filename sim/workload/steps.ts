/** Converts simulated commands into modules with `steps`. */
import type { ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import type { Prng } from '../kernel/prng.ts';

/** Probability that a run has steps. */
const RUN_RATE = 0.15;
/** Probability that a command of such a run becomes a step. */
const MODULE_RATE = 0.6;

/** Gives some runs modules with steps. */
export function withSteps(random: Prng, spec: RunSpec): RunSpec {
  if (!random.chance(RUN_RATE)) return spec;
  const modules = spec.modules.map((each) => (random.chance(MODULE_RATE) ? stepsOf(each) : each));
  return { ...spec, modules };
}

/** Converts a command module into one that behaves the same and has a single step. */
function stepsOf(module: ModuleSpec): ModuleSpec {
  if (module.action.type !== 'run') return module;
  const step = {
    id: 'work',
    name: 'work',
    command: module.action.command,
    expressions: {},
    env: {},
    condition: '',
    continueOnError: '',
    timeoutMinutes: '',
  };
  return { ...module, action: { type: 'steps', steps: [step], outputValues: {}, services: '' } };
}
