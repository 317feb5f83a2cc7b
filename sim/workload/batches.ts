/** Long lists of short items, which keep the nodes full, so that modules are claimed ahead. */
import type { ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import type { Prng } from '../kernel/prng.ts';
import { commandOf, type BehaviourKind } from './behaviour.ts';

export interface BatchMix {
  /** Probability that a run gets a list. */
  readonly rate: number;
  readonly itemsMax: number;
  readonly durationMeanMs: number;
}

const ITEMS_MAX = 64;
const GIB = 1024 ** 3;

/** The shortest mean interval between two lists. Items are expensive to simulate. */
const LIST_EVERY_MS_MIN = 3000;

/** @param slots The slots of the whole cluster. */
export function drawBatches(random: Prng, slots: number, submitEveryMs: number): BatchMix {
  return {
    rate: Math.min(0.8, submitEveryMs / LIST_EVERY_MS_MIN),
    itemsMax: Math.min(ITEMS_MAX, 6 * slots),
    durationMeanMs: random.pick([10, 50, 200]),
  };
}

/** Appends a list to some runs. A few of the lists are effectful, and must not be claimed ahead. */
export function withBatch(random: Prng, mix: BatchMix, spec: RunSpec): RunSpec {
  if (!random.chance(mix.rate)) return spec;
  const kind = random.pick<BehaviourKind>(['ok', 'ok', 'ok', 'ok', 'ok', 'late', 'flaky']);
  const durationMs = Math.ceil(Math.min(3, random.exponential(1)) * mix.durationMeanMs);
  const length = random.int(Math.ceil(mix.itemsMax / 2), mix.itemsMax);
  const batch: ModuleSpec = {
    name: 'batch',
    needs: random.chance(0.3) ? [0] : [],
    action: { type: 'run', command: commandOf({ kind, durationMs }) },
    env: {},
    requires: {
      cpu: random.pick([1, 1, 1, 0.5]),
      memory: random.pick([0, 0, 0, 3 * GIB]),
      labels: [],
      tools: {},
      os: [],
      arch: [],
    },
    // Waiting in a queue for one other item would exceed the shorter timeout.
    timeoutMs: random.pick([30_000, Math.max(50, 1.5 * durationMs) | 0]),
    retry: { attempts: 2, backoffMs: 200, factor: 2, jitter: true, capMs: 5000 },
    effectful: random.chance(0.1),
    durationMs: 0,
    foreach: {
      source: { type: 'list', values: Array.from({ length }, (_, at) => at) },
      failFast: random.chance(0.5),
      parallelMax: random.chance(0.2) ? random.int(1, length) : 0,
    },
    ...(random.chance(0.3) && { files: { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] } }),
  };
  return { ...spec, modules: [...spec.modules, batch] };
}
