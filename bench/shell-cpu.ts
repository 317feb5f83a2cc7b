/**
 * Measures the CPU time of this process's descendants. On a busy host it is more reliable than
 * elapsed time.
 */
import { readProcesses } from '../src/executor/process/process-table.ts';
import { textOf } from '../src/io/process-limits.ts';

export const TICK_MS = 10;
/** Deeper descendants are counted at this depth. */
const DEPTH_MAX = 3;

/**
 * Returns the cumulative CPU milliseconds of four groups: exited children, live children,
 * grandchildren, and all deeper descendants. Returns an empty array without /proc.
 */
export function cpuByDepth(): number[] {
  if (process.platform !== 'linux') return [];
  const rows = readProcesses();
  const sums = [ticksOf(process.pid).ended, 0, 0, 0];
  const addBelow = (parent: number, depth: number): void => {
    for (const { pid } of rows.filter(({ ppid }) => ppid === parent)) {
      const { own, ended } = ticksOf(pid);
      const deeper = Math.min(depth + 1, DEPTH_MAX);
      sums[depth]! += own;
      sums[deeper]! += ended;
      addBelow(pid, deeper);
    }
  };
  addBelow(process.pid, 1);
  return sums.map((ticks) => ticks * TICK_MS);
}

/** Returns the CPU ticks of a process (`own`) and of the children that it has reaped (`ended`). */
export function ticksOf(pid: number): { readonly own: number; readonly ended: number } {
  const stat = textOf(`/proc/${pid}/stat`);
  const [user = 0, system = 0, childUser = 0, childSystem = 0] = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .slice(11, 15)
    .map(Number);
  return { own: user + system, ended: childUser + childSystem };
}
