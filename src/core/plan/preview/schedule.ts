/** Analyses a whole pipeline before it runs, for `skein pipeline plan`. */
import { childrenOf, topologicalOrder } from '../../cell/spec/needs.ts';
import type { ModuleSpec } from '../../cell/spec/types.ts';
import { expectedDurations, remainingPaths } from '../durations.ts';
import { lowerBoundMs, pathLengths, type Lengths } from './lower-bound.ts';
import {
  dryRunModules,
  type DryRunResult,
  type DryRunOptions,
  type DryRunModule,
  type Worker,
} from './dry-run.ts';
import { planWaves } from './waves.ts';

export interface Outline {
  readonly waves: readonly (readonly number[])[];
  /** Positions of the modules on a longest path, from first to last. */
  readonly criticalPath: readonly number[];
  readonly criticalPathMs: number;
  /** Total CPU time: the sum of duration × CPU slots. */
  readonly workMs: number;
  /**
   * The duration of each module: the declared one, else the average of the declared ones, else 1 s.
   */
  readonly durationsMs: Float64Array;
  readonly lengths: Lengths;
}

export interface Schedule extends Outline, DryRunResult {
  /** No schedule on this number of slots can be shorter than this. */
  readonly lowerBoundMs: number;
}

export type Scheduled = DryRunModule & Pick<ModuleSpec, 'durationMs'>;

/**
 * Computes the figures that depend only on the graph, not on workers.
 * @param given Durations in ms that override the declared ones.
 */
export function outline(modules: readonly Scheduled[], given?: Float64Array): Outline {
  const durationsMs = given ?? expectedDurations(modules);
  const order = topologicalOrder(modules);
  const { childStart, childList } = childrenOf(modules);
  const remaining = remainingPaths(modules, durationsMs, childStart);
  const criticalPath = longestPath(modules, remaining, childStart, childList);
  return {
    waves: planWaves(modules),
    criticalPath,
    criticalPathMs: criticalPath.length === 0 ? 0 : remaining[criticalPath[0]!]!,
    workMs: modules.reduce((sum, { requires }, i) => sum + requires.cpu * durationsMs[i]!, 0),
    durationsMs,
    lengths: pathLengths(modules, durationsMs, remaining, order),
  };
}

/** A number of identical workers. */
export interface Workers extends Worker {
  readonly workers: number;
}

/**
 * Computes the schedule that a leader would produce on idle workers that never fail.
 * @param given Durations in ms that override the declared ones.
 */
export function planSchedule(
  modules: readonly Scheduled[],
  workers: Workers | readonly Worker[],
  given?: Float64Array,
  options?: DryRunOptions,
): Schedule {
  const list =
    'workers' in workers ? Array.from({ length: workers.workers }, (): Worker => workers) : workers;
  const slots = list.reduce((sum, worker) => sum + worker.slots, 0);
  const view = outline(modules, given);
  const { durationsMs, lengths } = view;
  const work = Float64Array.from(durationsMs, (duration, i) => duration * modules[i]!.requires.cpu);
  return {
    ...view,
    lowerBoundMs: lowerBoundMs(lengths, durationsMs, work, slots),
    ...dryRunModules(modules, durationsMs, list, options),
  };
}

function longestPath(
  modules: readonly Scheduled[],
  remaining: Float64Array,
  childStart: Int32Array,
  childList: Int32Array,
): number[] {
  let at = -1;
  for (let i = 0; i < modules.length; i++)
    if (modules[i]!.needs.length === 0 && (at === -1 || remaining[i]! > remaining[at]!)) at = i;
  const path: number[] = [];
  while (at !== -1) {
    path.push(at);
    let next = -1;
    for (let c = childStart[at]!; c < childStart[at + 1]!; c++) {
      const child = childList[c]!;
      if (next === -1 || remaining[child]! > remaining[next]!) next = child;
    }
    at = next;
  }
  return path;
}
