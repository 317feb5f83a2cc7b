/**
 * Learns module durations for the planner, as an exponential moving average per pipeline and
 * module. Only successes count.
 */
import { LEARNED_MODULES_MAX, LEARNED_PIPELINES_MAX, LEARNED_WEIGHT } from '../../spec/limits.ts';
import type { CellState } from '../state.ts';

/**
 * Marks a pipeline as recently submitted, and evicts the least recent one if there are too many.
 */
export function touchPipeline(state: CellState, pipeline: string): void {
  const { learned } = state;
  const averages = learned.get(pipeline) ?? new Map<string, number>();
  learned.delete(pipeline);
  learned.set(pipeline, averages);
  if (learned.size <= LEARNED_PIPELINES_MAX) return;
  const [oldest] = learned.keys();
  learned.delete(oldest!);
}

/**
 * Records a duration. It is ignored if the pipeline was evicted during the run, or has too many
 * modules.
 */
export function learnDuration(
  state: CellState,
  pipeline: string,
  module: string,
  durationMs: number,
): void {
  const averages = state.learned.get(pipeline);
  if (averages === undefined) return;
  const before = averages.get(module);
  if (before !== undefined) averages.set(module, before + (durationMs - before) * LEARNED_WEIGHT);
  else if (averages.size < LEARNED_MODULES_MAX) averages.set(module, durationMs);
}

/** Returns a module's average duration in ms, or undefined if it was never measured. */
export function learnedDurationMs(
  state: CellState,
  pipeline: string,
  module: string,
): number | undefined {
  return state.learned.get(pipeline)?.get(module);
}
