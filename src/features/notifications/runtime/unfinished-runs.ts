/**
 * Describes an unfinished run for its commit status. Everyone who can see the repository reads the
 * text, so it names no node or user. It has no age or count, because each change is a request.
 */
import { faultsText } from '../../../core/cell/rules/endings/end-run.ts';
import { ISOLATION_TOOL } from '../../../core/cell/spec/builtin-tools.ts';
import { isForWorkers, liveClaims } from '../../../core/cell/state/accessors.ts';
import { hasFault } from '../../../core/cell/state/conditions.ts';
import { moduleTitle } from '../../../core/cell/state/names/item-names.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../../core/cell/state/state.ts';
import { openWaitsOf, waitOf } from '../../../core/cell/waits/status.ts';
import { admissionReasons, fileReasons, groupReason } from '../../../core/plan/explain/reasons.ts';
import type { PlacementCheck } from '../../../core/plan/placement-check.ts';
import { hasPausedTask } from '../../../core/cell/state/scheduling/task-queues.ts';

/** Returns why a run can no longer succeed, or undefined if it can or was cancelled. */
export function failureOf(state: CellState, run: RunRecord): string | undefined {
  const ending = run.flow?.ending ?? null;
  if (ending !== null) return ending.phase === 'failed' ? ending.reason : undefined;
  return hasFault(run) ? faultsText(run) : undefined;
}

/**
 * Returns what a run waits for, or undefined if it only needs time to finish.
 * @param now The time on the log's clock.
 */
export function awaitedBy(
  state: CellState,
  run: RunRecord,
  placement: PlacementCheck,
  now: number,
): string | undefined {
  if (run.paused !== null) return 'the run to be resumed';
  if (groupReason(state, run).length > 0) return 'an earlier run';
  const unplaceable = placement.unplaceableOf(run);
  if (unplaceable !== undefined && lacksIsolation(state, unplaceable))
    return 'a node that isolates modules, because the code comes from a fork';
  if (unplaceable !== undefined)
    return `a ${runnerOf(unplaceable)} that can run ${moduleTitle(unplaceable)}`;
  const [wait] = openWaitsOf(run);
  if (wait !== undefined) return awaitedByWait(wait);
  if (liveClaims(run) > 0) return undefined;
  if (state.queuePaused !== null) return 'the queue to be resumed';
  if (hasPausedTask(state, run)) return 'its task to be resumed';
  const ready = run.modules.find(({ phase }) => phase === 'ready');
  return ready && awaitedByReady(state, ready, now);
}

function lacksIsolation({ sessions }: CellState, { requirement }: ModuleRecord): boolean {
  const offered = Array.from(sessions.values(), ({ capabilities }) => capabilities.tools);
  return (
    ISOLATION_TOOL in requirement.requires.tools &&
    !offered.some((tools) => ISOLATION_TOOL in tools)
  );
}

function runnerOf(module: ModuleRecord): string {
  return isForWorkers(module) ? 'worker' : 'node';
}

function awaitedByWait(module: ModuleRecord): string {
  const { kind, event } = waitOf(module)!;
  switch (kind) {
    case 'approval':
      return `approval of ${moduleTitle(module)}`;
    case 'event':
      return `the event ${event}`;
    case 'duration':
      return `the delay of ${moduleTitle(module)} to end`;
  }
}

function awaitedByReady(state: CellState, module: ModuleRecord, now: number): string {
  const title = moduleTitle(module);
  const reasons = [...admissionReasons(state, module, now), ...fileReasons(state, module)];
  const codes = new Set(reasons.map(({ code }) => code));
  if (codes.has('retry')) return `the next attempt of ${title}`;
  if (codes.has('apart')) return 'unreachable nodes';
  if (codes.has('limit')) return `a mutex or limit of ${title}`;
  if (codes.has('inputs')) return `the input files of ${title}`;
  return `a free ${runnerOf(module)}`;
}
