/** Fixes the time at which a job's `delay` ends, when the job is accepted. */
import type { Wait } from '../../../records/automation/wait.ts';
import type { RunSpec } from '../spec/types.ts';

/**
 * Returns when a delay ends by the cluster's wall clock.
 * @param agreedWall What that clock showed when the job was accepted.
 */
function dueTimeOf({ dueAt, durationMs }: Wait, agreedWall: number): number {
  return dueAt ?? agreedWall + durationMs;
}

export function hasDelay({ modules }: RunSpec): boolean {
  return modules.some(({ wait }) => wait?.isDelay === true);
}

/**
 * Gives a job's delay its `dueAt`.
 * @param agreedWall Without it, the delay follows log time.
 */
export function withDueTime(spec: RunSpec, agreedWall: number | undefined): RunSpec {
  if (agreedWall === undefined || !hasDelay(spec)) return spec;
  const modules = spec.modules.map((module) => {
    const { wait } = module;
    // A job without anything to wait for must not be held by a clock that is set back.
    if (wait?.isDelay !== true || wait.durationMs === 0) return module;
    return { ...module, wait: { ...wait, dueAt: dueTimeOf(wait, agreedWall) } };
  });
  return { ...spec, modules };
}
