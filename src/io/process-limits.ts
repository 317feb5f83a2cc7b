/** Reads the resource limits of a process (`ulimit`) and of its cgroup. Only Linux has them. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../errors.ts';
import { groupDirectories, unifiedGroups, type OwnCgroup } from '../options/own-cgroups.ts';
import type { ReadText } from '../options/read-text.ts';

/** A node whose cgroup was delegated to it moves into a child with this name. */
export const NODE_CGROUP = 'skein-node';
/** Its sibling, which holds the groups of modules. */
export const MODULES_CGROUP = 'skein-modules';

/** Returns the cgroup v2 that holds the node and its modules, followed by its visible ancestors. */
export function nodeGroups(read?: ReadText): OwnCgroup[] {
  const groups = unifiedGroups(read);
  // The node has moved already, or an earlier node has moved the script that starts it.
  return groups[0]?.directory.endsWith(`/${NODE_CGROUP}`) === true ? groups.slice(1) : groups;
}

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
  const folder = nodeGroups()[0]?.directory;
  if (folder === undefined) return Infinity;
  const max = Number.parseInt(textOf(join(folder, 'pids.max')), 10);
  const current = Number.parseInt(textOf(join(folder, 'pids.current')), 10);
  return Number.isNaN(max) || Number.isNaN(current) ? Infinity : max - current;
}

/**
 * Returns the files in which Linux counts OOM kills, in order of preference. This process's cgroup
 * comes first, because the modules run in it too. The count for the whole system comes last.
 */
export function oomCounterFiles(): string[] {
  const ofGroups = groupDirectories('memory').flatMap((directory) => [
    `${directory}/memory.events`,
    `${directory}/memory.oom_control`,
  ]);
  return [...ofGroups, '/proc/vmstat'];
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
