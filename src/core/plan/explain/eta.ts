/**
 * Estimates the remaining time of a run and its modules, from reported progress and finished items,
 * or else from the durations of earlier runs. The estimate for a run is the larger of its critical
 * path and its total work divided by the parallelism. It assumes that the run has the cluster to
 * itself, so it is optimistic.
 */
import {
  isFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../cell/state/state.ts';
import { countItems } from '../../cell/state/foreach.ts';
import { runPolicy } from '../../cell/spec/policy.ts';
import type { Fence } from '../../lib/ids.ts';
import { runToCompletion } from '../../lib/slice.ts';
import { expectedDurationsOf, knownDurationMs, remainingPaths } from '../durations.ts';
import { isForWorkers } from '../../cell/state/accessors.ts';
import { readyAt } from '../../cell/state/history/execution-history.ts';
import { openWaitsOf } from '../../cell/waits/status.ts';
import { isRunning } from '../../cell/state/scheduling/queued-ahead.ts';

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
 * duration or progress. The result is also null while the run has an open wait, and once it has
 * been stalled for longer than the estimate.
 */
export function runEtaMs(
  state: CellState,
  run: RunRecord,
  now: number,
  fractionOf: FractionOf,
): number | null {
  if (openWaitsOf(run).length > 0) return null;
  const observed = observedDurations(run, now, fractionOf);
  const isKnown = (module: ModuleRecord): boolean =>
    observed.has(module.template) || knownDurationMs(state, module) !== undefined;
  if (!run.modules.some((module) => !isFinal(module.phase) && isKnown(module))) return null;
  const { eachMs: expected } = runToCompletion((slice) =>
    expectedDurationsOf(state, run.spec, slice),
  );
  for (const [template, ms] of observed) expected[template] = ms;
  const remainingMs = (module: ModuleRecord): number => {
    const { phase, template } = module;
    if (isFinal(phase) || phase === 'expanded') return 0;
    if (!isRunning(module)) return expected[template]! * itemsExpected(run, module);
    const fraction = fractionOf(module.fence);
    if (typeof fraction === 'number' && fraction > 0)
      return moduleEtaMs(state, module, now, fraction) ?? 0;
    return isKnown(module) ? Math.max(0, expected[template]! - (now - module.startedAt)) : 0;
  };
  const longest = new Float64Array(expected.length);
  const total = new Float64Array(expected.length);
  let workMs = 0;
  let gpuMs = 0;
  for (const module of run.modules) {
    const { template } = module;
    const ms = remainingMs(module);
    // Items run side by side, so only the longest counts towards the critical path.
    const oneMs = isRunning(module) ? ms : Math.min(ms, expected[template]!);
    longest[template] = Math.max(longest[template]!, oneMs);
    total[template]! += ms;
    // HTTP workers bring their own capacity.
    if (!isForWorkers(module)) workMs += ms * module.requirement.milliCpu;
    gpuMs += ms * (module.requirement.requires.gpu?.count ?? 0);
  }
  const left = longest.map((ms, template) =>
    Math.max(ms, sharedMs(total[template]!, run.spec.modules[template]!.foreach?.parallelMax ?? 0)),
  );
  const paths = remainingPaths(run.spec.modules, left, run.childStart);
  let milliSlots = 0;
  let gpus = 0;
  for (const { capabilities, nodeId } of state.sessions.values()) {
    if (state.drained.has(nodeId)) continue;
    milliSlots += 1000 * capabilities.slots;
    gpus += capabilities.gpuDevices?.length ?? 0;
  }
  const etaMs = Math.max(
    paths.reduce((most, ms) => Math.max(most, ms), 0),
    sharedMs(workMs, milliSlots),
    sharedMs(workMs, 1000 * run.slotsMax),
    sharedMs(gpuMs, gpus),
    sharedMs(
      total.reduce((sum, ms) => sum + ms, 0),
      runPolicy(run.spec).parallelMax,
    ),
  );
  const expectedMs = (module: ModuleRecord): number =>
    isKnown(module) ? expected[module.template]! : 0;
  return stalledMs(run, now, fractionOf, expectedMs) > etaMs ? null : etaMs;
}

/**
 * Returns how far a running module that reports no progress is past its expected duration. If no
 * module is running, it returns how long the queued modules have all been waiting.
 */
function stalledMs(
  run: RunRecord,
  now: number,
  fractionOf: FractionOf,
  expectedMs: (module: ModuleRecord) => number,
): number {
  let overdueMs: number | undefined;
  let lastChangeAt = 0;
  for (const module of run.modules) {
    const { phase, fence, startedAt, outcome } = module;
    if (isRunning(module)) {
      const isMoving = (fractionOf(fence) ?? 0) > 0;
      overdueMs = Math.max(overdueMs ?? 0, isMoving ? 0 : now - startedAt - expectedMs(module));
    } else if (phase === 'ready') lastChangeAt = Math.max(lastChangeAt, readyAt(module));
    else if (outcome !== null)
      lastChangeAt = Math.max(lastChangeAt, startedAt + outcome.durationMs);
  }
  return overdueMs ?? (lastChangeAt === 0 ? 0 : now - lastChangeAt);
}

/** Returns how long work takes at a given parallelism, where 0 means that there is no limit. */
function sharedMs(workMs: number, parallelism: number): number {
  return parallelism === 0 ? 0 : workMs / parallelism;
}

/** Returns how many items a waiting module will have, or 1 if it has none or that is not known. */
function itemsExpected(run: RunRecord, { item, template }: ModuleRecord): number {
  const { foreach } = run.spec.modules[template]!;
  if (item !== -1 || foreach === undefined || 'module' in foreach.source) return 1;
  const count = countItems(run, run.spec.modules[template]!);
  return typeof count === 'number' ? count : 1;
}

/**
 * Returns the mean duration of each module's executions in this run, by the module's position. An
 * execution that reports progress counts as that fraction of one.
 */
function observedDurations(
  run: RunRecord,
  now: number,
  fractionOf: FractionOf,
): Map<number, number> {
  const sums = new Map<number, { ms: number; count: number }>();
  const add = (template: number, ms: number, count: number): void => {
    const sum = sums.get(template) ?? { ms: 0, count: 0 };
    sums.set(template, { ms: sum.ms + ms, count: sum.count + count });
  };
  for (const { phase, item, template, outcome, reusedFrom, fence, startedAt } of run.modules) {
    const fraction = phase === 'claimed' ? (fractionOf(fence) ?? 0) : 0;
    if (fraction > 0) add(template, Math.max(0, now - startedAt), fraction);
    else if (phase === 'succeeded' && item !== -1 && reusedFrom === 0 && outcome !== null)
      add(template, outcome.durationMs, 1);
  }
  return new Map(Array.from(sums, ([template, { ms, count }]) => [template, ms / count]));
}
