/** How often the system has ended a process since no memory was left for it. */
import { join } from 'node:path';
import { textOf } from '../../process-limits.ts';

/**
 * Where Linux counts them: for the service or the container that this process is in, which is best, since its modules are in
 * it too; else for the whole machine.
 */
function countersOf(groups: string): string[] {
  const unified = /^0::(.*)$/m.exec(groups)?.[1] ?? '/';
  const memory = /^\d+:(?:\S*,)?memory(?:,\S*)?:(.*)$/m.exec(groups)?.[1] ?? '/';
  return [
    join('/sys/fs/cgroup', unified, 'memory.events'),
    join('/sys/fs/cgroup/memory', memory, 'memory.oom_control'),
    // In a container its own group may be at the top.
    '/sys/fs/cgroup/memory.events',
    '/sys/fs/cgroup/memory/memory.oom_control',
    '/proc/vmstat',
  ];
}

/** @returns undefined where nobody counts them. */
function killsIn(file: string): number | undefined {
  const found = /^oom_kill (\d+)$/m.exec(textOf(file))?.[1];
  return found === undefined ? undefined : Number(found);
}

/** @returns a function that gives their number; it is always 0 where nobody counts them. */
export function oomKillCounter(files = countersOf(textOf('/proc/self/cgroup'))): () => number {
  const file = files.find((each) => killsIn(each) !== undefined);
  return () => (file === undefined ? 0 : (killsIn(file) ?? 0));
}
