/**
 * Random scheduling policies for the workload: priorities, limits and mutexes, max-parallel,
 * barriers and pauses.
 */
import type { Limit, ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import { PRIORITY_MAX, PRIORITY_MIN } from '../../src/core/cell/spec/policy.ts';
import type { Prng } from '../kernel/prng.ts';

export interface PolicyMix {
  /** Probability that a run or module has its own priority. */
  readonly priorityRate: number;
  /** Probability that a module has a limit. */
  readonly limitRate: number;
  /** Highest `max` of a limit. Modules that share a key may have different values. */
  readonly limitMax: number;
  readonly parallelRate: number;
  readonly barrierRate: number;
  /**
   * Probability that an eligible module is hedged (executed a second time when it takes too long).
   */
  readonly hedgeRate: number;
  /** Probability that a run is in a `concurrency` group. */
  readonly groupRate: number;
  /** Mean interval in ms between two pauses of a run or the queue; 0 disables pauses. */
  readonly pauseEveryMs: number;
  readonly pauseMeanMs: number;
  /** Fraction of pauses that apply to the whole queue. */
  readonly queueRate: number;
}

/** There are only a few limit keys, so that runs contend for them. */
const KEYS = ['database', 'licence', 'printer'] as const;

/**
 * Draws a policy mix. Half of the seeds have no policies; the others enable each kind
 * independently.
 */
export function drawPolicies(random: Prng): PolicyMix | undefined {
  if (random.chance(0.5)) return undefined;
  const on = (rate: number): number => (random.chance(0.6) ? rate : 0);
  return {
    priorityRate: on(0.5),
    limitRate: on(random.pick([0.1, 0.3])),
    limitMax: random.pick([1, 1, 2, 3]),
    parallelRate: on(0.3),
    barrierRate: on(0.3),
    hedgeRate: on(0.4),
    groupRate: random.fork('groups').pick([0, 0, 0.2, 0.5]),
    pauseEveryMs: on(random.between(3000, 15_000)),
    pauseMeanMs: random.pick([300, 2000, 8000]),
    queueRate: random.pick([0, 0.3, 1]),
  };
}

/** Puts some runs into one of two concurrency groups, so that they contend. */
export function withGroup(random: Prng, { groupRate }: PolicyMix, spec: RunSpec): RunSpec {
  if (!random.chance(groupRate)) return spec;
  const concurrency = {
    group: random.pick(['deploy', 'Deploy', 'test']),
    cancelInProgress: false,
    queue: 'single' as const,
    ...random.pick([{}, { cancelInProgress: true }, { queue: 'max' as const }]),
  };
  // One group also records a checkout.
  const git = { branch: 'main', tag: '', commit: 'c0ffee', dirty: false };
  return { ...spec, concurrency, ...(concurrency.group === 'test' && { git }) };
}

export function withPolicies(random: Prng, mix: PolicyMix, spec: RunSpec): RunSpec {
  const policy = {
    priority: random.chance(mix.priorityRate) ? random.int(PRIORITY_MIN, PRIORITY_MAX) : 5,
    parallelMax: random.chance(mix.parallelRate) ? random.int(1, 3) : 0,
    barrier: random.chance(mix.barrierRate) ? ('wave' as const) : ('none' as const),
  };
  return {
    ...spec,
    policy,
    modules: spec.modules.map((module) => withPolicy(random, mix, module)),
  };
}

function withPolicy(random: Prng, mix: PolicyMix, module: ModuleSpec): ModuleSpec {
  const limits: Limit[] = KEYS.filter(() => random.chance(mix.limitRate / KEYS.length)).map(
    (key) => ({ key, max: random.int(1, mix.limitMax) }),
  );
  const priority = random.chance(mix.priorityRate / 2) ? random.int(PRIORITY_MIN, PRIORITY_MAX) : 0;
  const hedgeFactor =
    limits.length === 0 && !module.effectful && random.chance(mix.hedgeRate)
      ? random.pick([1, 1.5, 3])
      : 0;
  return limits.length === 0 && priority === 0 && hedgeFactor === 0
    ? module
    : { ...module, policy: { priority, limits, hedgeFactor } };
}
