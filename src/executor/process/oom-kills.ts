/** Reads the kernel's count of processes killed by the OOM killer. */
import { join } from 'node:path';
import { textOf } from '../../io/process-limits.ts';

/**
 * Returns the files in which Linux counts OOM kills, in order of preference. This process's cgroup
 * comes first, because the modules run in it too. The count for the whole system comes last.
 */
function countersOf(groups: string): string[] {
  const unified = /^0::(.*)$/m.exec(groups)?.[1] ?? '/';
  const memory = /^\d+:(?:\S*,)?memory(?:,\S*)?:(.*)$/m.exec(groups)?.[1] ?? '/';
  return [
    join('/sys/fs/cgroup', unified, 'memory.events'),
    join('/sys/fs/cgroup/memory', memory, 'memory.oom_control'),
    // Inside a container, the process's own cgroup may be mounted as the root.
    '/sys/fs/cgroup/memory.events',
    '/sys/fs/cgroup/memory/memory.oom_control',
    '/proc/vmstat',
  ];
}

/** Returns the count in a file, or undefined if the file has none. */
function killsIn(file: string): number | undefined {
  const found = /^oom_kill (\d+)$/m.exec(textOf(file))?.[1];
  return found === undefined ? undefined : Number(found);
}

/**
 * Returns a function that reads the number of OOM kills. The number is always 0 on systems that do
 * not count them.
 */
export function oomKillCounter(files = countersOf(textOf('/proc/self/cgroup'))): () => number {
  const file = files.find((each) => killsIn(each) !== undefined);
  return () => (file === undefined ? 0 : (killsIn(file) ?? 0));
}
