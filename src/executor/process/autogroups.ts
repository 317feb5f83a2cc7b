/**
 * Lowers the priority of sessions on Linux. Outside a CPU cgroup, the scheduler divides the CPU among
 * sessions ("autogroups" in sched(7)), and a process's nice value counts only within its session.
 * Each module has its own, which would otherwise weigh as much as the node.
 *
 * The kernel accepts ten changes a second from all unprivileged processes together. That is too few
 * for one per command, so only sessions that last are changed, and a refused change is retried.
 */
import { writeFileSync } from 'node:fs';
import { textOf } from '../../io/process-limits.ts';
import type { ProcessTable } from './process-table.ts';

/** The kernel's interval of 100 ms, plus its longest clock tick. */
const RETRY_MS = 110;
const WAITING_MAX = 1024;

interface Change {
  /** Any process in the autogroup. */
  readonly pid: number;
  readonly nice: number;
}

/** The refused changes by the name of their autogroup, oldest first. */
const waiting = new Map<string, Change>();
let retryTimer: NodeJS.Timeout | undefined;

/** Raises the nice value of a process's autogroup to `nice`, unless this process is in it too. */
export function lowerAutogroup(pid: number, nice: number): void {
  const group = nice === 0 ? undefined : autogroupOf(pid);
  if (group === undefined || group.nice >= nice) return;
  if (group.name === autogroupOf('self')?.name || waiting.size >= WAITING_MAX) return;
  waiting.set(group.name, { pid, nice });
  if (retryTimer === undefined) applyWaiting();
}

/**
 * Lowers the sessions that were created below this process's children: those of launched commands,
 * and those of daemons. The children's own sessions are spared, because launchers and the clients of
 * the container engine help to stop modules.
 */
export function lowerDescendantSessions(table: ProcessTable, nice: number): void {
  if (process.platform !== 'linux' || nice === 0) return;
  const children = table.rows.filter(({ ppid }) => ppid === process.pid);
  const seen = new Set(children.map(({ session }) => session));
  const known = new Map(children.map(({ pid, startedAt }) => [pid, startedAt]));
  for (const { pid, session } of table.findTree({ groups: new Set(), known })) {
    if (seen.has(session)) continue;
    seen.add(session);
    lowerAutogroup(pid, nice);
  }
}

function applyWaiting(): void {
  retryTimer = undefined;
  for (const [name, change] of waiting) {
    if (apply(name, change) === 'refused') {
      retryTimer = setTimeout(applyWaiting, RETRY_MS).unref();
      return;
    }
    waiting.delete(name);
  }
}

function apply(name: string, { pid, nice }: Change): 'done' | 'refused' {
  // While the change was waiting, the process may have exited, and its ID may have been reused.
  const group = autogroupOf(pid);
  if (group?.name !== name || group.nice >= nice) return 'done';
  try {
    writeFileSync(`/proc/${pid}/autogroup`, `${nice}`);
    return 'done';
  } catch (error) {
    // Any other error is final: the process has exited, or belongs to another user.
    return (error as NodeJS.ErrnoException).code === 'EAGAIN' ? 'refused' : 'done';
  }
}

/** Returns undefined if the process has exited, or the system has no autogroups. */
function autogroupOf(pid: number | 'self'): { name: string; nice: number } | undefined {
  if (process.platform !== 'linux') return undefined;
  const [, name, nice] = /^(\S+) nice (-?\d+)$/m.exec(textOf(`/proc/${pid}/autogroup`)) ?? [];
  return name === undefined ? undefined : { name, nice: Number(nice) };
}
