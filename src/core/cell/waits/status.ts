/**
 * Queries about `wait` modules. Such a module is never ready or claimed. It keeps the phase
 * `waiting` until it ends, and its wait is *open* from the time in `startedAt`. An event that
 * arrives earlier is kept as the module's outcome.
 */
import type { Wait } from '../../../records/automation/wait.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { mutant } from '../../lib/mutants.ts';
import type { RunSpec } from '../spec/types.ts';
import { specOf } from '../state/accessors.ts';
import { queueIsPaused } from '../state/scheduling/admission.ts';
import { judge } from '../state/conditions.ts';
import { aheadOf } from '../state/scheduling/groups.ts';
import {
  hasExclusiveDivergedCell,
  waitsWithGroup,
  yieldProblem,
} from '../state/lineage/remote-executions.ts';
import {
  countOf,
  isFinal,
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../state/state.ts';
import { isHeld } from '../state/waves.ts';
import { queuedBehind } from '../state/trigger-runs.ts';

const positionsBySpec = new WeakMap<RunSpec, readonly number[]>();

/** Returns the `wait` modules of a run. */
export function waitsOf({ spec, modules }: RunRecord): ModuleRecord[] {
  const positions = getOrCreate(positionsBySpec, spec, () => {
    const found: number[] = [];
    for (const [at, { wait }] of spec.modules.entries()) if (wait !== undefined) found.push(at);
    return found;
  });
  return positions.map((at) => modules[at]!);
}

export function waitOf(module: ModuleRecord): Wait | undefined {
  return specOf(module).wait;
}

export function isApproval(module: ModuleRecord): boolean {
  return waitOf(module)?.kind === 'approval';
}

export function isDelay(module: ModuleRecord): boolean {
  return waitOf(module)?.isDelay === true;
}

/** Whether a run is a job whose `delay` has not ended. */
export function isDelayed(run: RunRecord): boolean {
  return waitsOf(run).some((module) => isDelay(module) && !isFinal(module.phase));
}

/** Returns the log time at which a job's `delay` has ended or should end, or 0 if it has none. */
export function dueAt(run: RunRecord): number {
  const delay = waitsOf(run).find(isDelay);
  if (delay === undefined) return 0;
  if (clockOf(delay) === 'log') return elapsesAt(delay);
  return delay.finishedAt || run.submittedAt + waitOf(delay)!.durationMs;
}

/** A reading of both clocks that waits follow, in ms since 1970. `wall` is -Infinity if unknown. */
export interface WaitTimes {
  readonly log: number;
  readonly wall: number;
}

/** Names the clock on which a wait's times are measured. */
export function clockOf(module: ModuleRecord): keyof WaitTimes {
  return waitOf(module)?.dueAt === undefined ? 'log' : 'wall';
}

/** Returns the positions of a module's direct and indirect dependencies. */
export function ancestorsOf(module: ModuleRecord): ReadonlySet<number> {
  return ancestorsOfAll([module]);
}

export function ancestorsOfAll(modules: readonly ModuleRecord[]): ReadonlySet<number> {
  const specs = modules[0]?.run.spec.modules ?? [];
  const found = new Set(modules.flatMap(({ template }) => specs[template]!.needs));
  for (const at of found) for (const need of specs[at]!.needs) found.add(need);
  return found;
}

/** Whether a `wait` module is past its dependencies, its wave and its condition. */
export function isReached(module: ModuleRecord): boolean {
  const { run, phase } = module;
  if (phase !== 'waiting' || isHeld(module) || judge(module) !== 'run') return false;
  if (run.remade === 0 || module.startedAt !== 0 || !isApproval(module)) return true;
  // An indirect dependency may be running again although the direct ones have ended.
  return [...ancestorsOf(module)].every((at) => isFinal(run.modules[at]!.phase));
}

export function isOpen(module: ModuleRecord): boolean {
  return module.startedAt !== 0 && waitOf(module) !== undefined && isReached(module);
}

export function openWaitsOf(run: RunRecord): ModuleRecord[] {
  return isRunFinal(run.phase) ? [] : waitsOf(run).filter(isOpen);
}

/** Whether a wait may open. It is held back by whatever keeps its whole run from starting modules. */
export function mayOpen(state: CellState, module: ModuleRecord): boolean {
  const { run } = module;
  return (
    module.startedAt === 0 &&
    isReached(module) &&
    !queueIsPaused(state) &&
    run.paused === null &&
    !state.held.has(run.number) &&
    aheadOf(state, run) === undefined &&
    queuedBehind(state, run) === undefined &&
    !waitsWithGroup(state, run) &&
    yieldProblem(state, run) === ''
  );
}

/**
 * Whether this cell may end a run's waits. The rule is that of effectful modules, so at most one
 * side of a partition does.
 */
export function mayDecide(state: CellState, run: RunRecord): boolean {
  if (!run.shared || mutant(state.hooks, 'answer-taken-apart')) return true;
  return yieldProblem(state, run) === '' && !hasExclusiveDivergedCell(state);
}

/** Like `mayDecide`, but a delay has only one outcome, so any cell that may run its job may end it. */
export function mayEndHere(state: CellState, module: ModuleRecord): boolean {
  return isDelay(module) ? yieldProblem(state, module.run) === '' : mayDecide(state, module.run);
}

/** Returns the time at which an open wait elapses, by `clockOf(module)`, or Infinity. */
export function elapsesAt(module: ModuleRecord): number {
  const wait = waitOf(module)!;
  if (wait.kind !== 'duration') return Infinity;
  const from = isDelay(module) ? module.run.submittedAt : module.startedAt;
  return wait.dueAt ?? from + wait.durationMs;
}

/** Returns the log time at which an open wait times out, or Infinity. */
export function timesOutAt(module: ModuleRecord): number {
  const { timeoutMs } = specOf(module);
  return timeoutMs === 0 ? Infinity : module.startedAt + timeoutMs;
}

/** Returns when an open wait ends without a further answer, by `clockOf(module)`, or Infinity. */
export function endsAt(module: ModuleRecord): number {
  return module.outcome === null ? Math.min(elapsesAt(module), timesOutAt(module)) : 0;
}

/** Whether a change of log time would neither shorten nor lengthen an open wait or its job. */
function ignoresLogTime(module: ModuleRecord): boolean {
  if (clockOf(module) === 'log') return endsAt(module) === Infinity;
  return module.run.spec.deadlineMs === undefined;
}

/**
 * Whether every live run is at open waits, or is queued behind another run.
 * @param counts Selects the waits at which a run counts as parked.
 */
export function areAllRunsParked(
  state: CellState,
  counts: (wait: ModuleRecord) => boolean = ignoresLogTime,
): boolean {
  for (const { claims } of [...state.sessions.values(), state.workerSession])
    if (claims.size > 0) return false;
  for (const run of state.runs.values()) {
    if (isRunFinal(run.phase)) continue;
    const waits = waitsOf(run).filter(({ phase, startedAt }) => !isFinal(phase) && startedAt !== 0);
    const isQueued =
      run.startedAt === 0 && (aheadOf(state, run) ?? queuedBehind(state, run)) !== undefined;
    const isParked = countOf(run, 'ready') === 0 && waits.length > 0 && waits.every(counts);
    if (!isParked && !isQueued) return false;
  }
  return true;
}
