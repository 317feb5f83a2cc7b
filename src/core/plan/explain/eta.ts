/**
 * Estimates the remaining time of a run and its modules, from reported progress or else from the
 * durations of earlier runs. The estimate for a run is the larger of its critical path and its
 * total work divided by all slots. It assumes that the run has the cluster to itself, so it is
 * optimistic.
 */
import {
  isFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../cell/state/state.ts';
import type { Fence } from '../../lib/ids.ts';
import { runToCompletion } from '../../lib/slice.ts';
import { expectedDurationsOf, knownDurationMs, remainingPaths } from '../durations.ts';

/**
 * Returns the completed fraction (0 to 1) that an execution reported. The result is null if the
 * report had no fraction, and undefined if there was no report.
 */
export type FractionOf = (fence: Fence) => number | null | undefined;

/**
 * Estimates the remaining time of a running module in ms, or returns null if there is no basis for
 * an estimate.
 */
export function moduleEtaMs(
  state: CellState,
  module: ModuleRecord,
  now: number,
  fraction: number | null | undefined,
): number | null {
  const elapsed = Math.max(0, now - module.startedAt);
  // The module reported 100 % but is still running, so the remaining time is unknown.
  if (fraction === 1) return null;
  if (typeof fraction === 'number' && fraction > 0) return (elapsed / fraction) * (1 - fraction);
  const expected = knownDurationMs(state, module);
  // A module that has exceeded its expected duration has no meaningful estimate.
  return expected === undefined || elapsed > expected ? null : expected - elapsed;
}

/**
 * Estimates the remaining time of a run in ms, or returns null if no unfinished module has a known
 * duration or progress.
 */
export function runEtaMs(
  state: CellState,
  run: RunRecord,
  now: number,
  fractionOf: FractionOf,
): number | null {
  const open = run.modules.filter(({ phase }) => !isFinal(phase));
  if (
    !open.some(
      (module) =>
        knownDurationMs(state, module) !== undefined ||
        (module.phase === 'claimed' && typeof fractionOf(module.fence) === 'number'),
    )
  )
    return null;
  const { eachMs: expected } = runToCompletion((slice) =>
    expectedDurationsOf(state, run.spec, slice),
  );
  const left = expected.slice();
  let workMs = 0;
  for (const module of run.modules) {
    const { template, item, phase } = module;
    // In `run.modules`, the items of a `foreach` come after their parent module. Only the longest
    // item counts towards the critical path, but every item counts towards the total work.
    const own =
      isFinal(phase) || phase === 'expanded'
        ? 0
        : phase === 'claimed'
          ? (moduleEtaMs(state, module, now, fractionOf(module.fence)) ?? 0)
          : expected[template]!;
    left[template] = item === -1 ? own : Math.max(left[template]!, own);
    workMs += own * module.requirement.milliCpu;
  }
  const remaining = remainingPaths(run.spec.modules, left, run.childStart);
  let milliSlots = 0;
  for (const { capabilities, nodeId } of state.sessions.values())
    if (!state.drained.has(nodeId)) milliSlots += 1000 * capabilities.slots;
  const path = remaining.reduce((longest, each) => Math.max(longest, each), 0);
  return milliSlots === 0 ? path : Math.max(path, workMs / milliSlots);
}
