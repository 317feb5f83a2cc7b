/**
 * Reads the CPU and memory limits of this process's cgroup (v1 or v2) and of all its ancestors.
 * Node.js sees only the innermost group, so it misses a limit on a systemd slice.
 */
import { availableParallelism } from 'node:os';
import { groupDirectories } from './own-cgroups.ts';
import { readText, type ReadText } from './read-text.ts';

export interface MemoryLimit {
  readonly bytes: number;
  /** Returns the memory in use in the limiting group, without its inactive page cache. */
  readonly used: () => number;
  /** Returns the same without any page cache. A file that was read twice counts as active. */
  readonly usedWithoutCache: () => number;
}

/** Returns the number of whole cores that this process may use, which is at least 1. */
export function usableCores(): number {
  return Math.max(1, Math.min(availableParallelism(), Math.floor(cgroupCores())));
}

/** Returns the lowest CPU quota in cores, or Infinity if there is none. */
export function cgroupCores(read: ReadText = readText): number {
  const quotas = groupDirectories('cpu', read).map((directory) => {
    const [quota, period] = read(`${directory}/cpu.max`).split(' ');
    const cores =
      period === undefined
        ? Number(read(`${directory}/cpu.cfs_quota_us`)) /
          Number(read(`${directory}/cpu.cfs_period_us`))
        : Number(quota) / Number(period);
    return cores > 0 ? cores : Infinity;
  });
  return Math.min(...quotas);
}

/**
 * Returns the lowest memory limit. `memory.high` counts, because processes are throttled above it.
 * The soft limit of v1 does not, because it applies only when the host runs short of memory.
 */
export function cgroupMemory(read: ReadText = readText): MemoryLimit | undefined {
  let lowest: MemoryLimit | undefined;
  // Of two groups with the same limit, the outer one reaches it first.
  for (const directory of groupDirectories('memory', read).toReversed())
    for (const file of ['memory.max', 'memory.high', 'memory.limit_in_bytes']) {
      const bytes = Number(read(`${directory}/${file}`));
      if (bytes > 0 && bytes < (lowest?.bytes ?? Infinity))
        lowest = {
          bytes,
          used: () => memoryUsedIn(directory, read, ['inactive_file']),
          usedWithoutCache: () => memoryUsedIn(directory, read, ['inactive_file', 'active_file']),
        };
    }
  return lowest;
}

/** @param excluded The fields of `memory.stat` to deduct. */
function memoryUsedIn(directory: string, read: ReadText, excluded: readonly string[]): number {
  const used = read(`${directory}/memory.current`) || read(`${directory}/memory.usage_in_bytes`);
  const statistics = read(`${directory}/memory.stat`);
  const field = (name: string): string | undefined =>
    new RegExp(`^${name} (\\d+)$`, 'm').exec(statistics)?.[1];
  let bytes = Number(used);
  for (const name of excluded) bytes -= Number(field(`total_${name}`) ?? field(name) ?? 0);
  return Math.max(0, bytes);
}
