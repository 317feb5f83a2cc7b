/** Reads the resource limits of a process (`ulimit`). They are available only on Linux. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../errors.ts';

/** A node whose cgroup was delegated to it moves into a child with this name. */
export const NODE_CGROUP = 'skein-node';

export interface Limit {
  /** The effective limit, which the process may raise up to `hard`. Infinity means unlimited. */
  readonly soft: number;
  readonly hard: number;
}

export interface ProcessLimits {
  readonly openFiles: Limit | undefined;
  /** The limit on all processes and threads of one user. It does not apply to root. */
  readonly processes: Limit | undefined;
}

export function limitsOf(pid: number | 'self'): ProcessLimits {
  const text = textOf(`/proc/${pid}/limits`);
  return {
    openFiles: limitIn(text, 'Max open files'),
    processes: limitIn(text, 'Max processes'),
  };
}

function limitIn(text: string, name: string): Limit | undefined {
  const found = new RegExp(`^${name}\\s+(\\S+)\\s+(\\S+)`, 'm').exec(text);
  const value = (word = ''): number => (word === 'unlimited' ? Infinity : Number(word));
  return found === null ? undefined : { soft: value(found[1]), hard: value(found[2]) };
}

/** Returns how many more processes and threads can be started, or Infinity if that is unknown. */
export function processesLeft(): number {
  const user = process.getuid?.() ?? 0;
  const limit = user === 0 ? Infinity : (limitsOf('self').processes?.soft ?? Infinity);
  return Math.min(limit === Infinity ? Infinity : limit - threadsOf(user), leftInGroup());
}

/** Returns how many more processes the cgroup of the service or container allows. */
function leftInGroup(): number {
  const group = /^0::(.*)$/m.exec(textOf('/proc/self/cgroup'))?.[1] ?? '/';
  const folder = join('/sys/fs/cgroup', group, group.endsWith(`/${NODE_CGROUP}`) ? '..' : '');
  const max = Number.parseInt(textOf(join(folder, 'pids.max')), 10);
  const current = Number.parseInt(textOf(join(folder, 'pids.current')), 10);
  return Number.isNaN(max) || Number.isNaN(current) ? Infinity : max - current;
}

function threadsOf(user: number): number {
  let count = 0;
  for (const name of readdirSync('/proc')) {
    if (!/^\d+$/.test(name)) continue;
    try {
      if (statSync(`/proc/${name}`).uid === user)
        count += Number(/^Threads:\s*(\d+)$/m.exec(textOf(`/proc/${name}/status`))?.[1] ?? 0);
    } catch {
      // The process exited during the scan.
    }
  }
  return count;
}

/** Returns the content of a file, or '' if it cannot be read. */
export function textOf(file: string): string {
  return tryOr(() => readFileSync(file, 'latin1'), '');
}
