/**
 * Finds the processes of a module on Windows, which has no process groups. Ancestry alone is not
 * enough for two reasons. Windows reuses IDs quickly, so a process may name a parent that is in fact
 * an unrelated, later process. And the programs that bash starts often have no living Windows
 * parent, because MSYS2 implements `exec` by starting a new process.
 */
import type { MsysProcess, WindowsProcess } from './windows-processes.ts';

/** The period in which a process ID belonged to a process of the tree, in Unix milliseconds. */
export interface Lifetime {
  readonly from: number;
  /** Infinity while the process is alive. */
  until: number;
}

/**
 * Returns the IDs of the tree's living processes, parents first.
 * @param known The processes that are known to belong to the tree, alive or not. New ones are added.
 */
export function findWindowsTree(
  known: Map<number, Lifetime>,
  processes: readonly WindowsProcess[],
  msys: readonly MsysProcess[],
): number[] {
  const startedDuring = ({ startedAt }: WindowsProcess, pid: number): boolean => {
    const life = known.get(pid);
    if (life === undefined) return false;
    return startedAt === undefined || (startedAt >= life.from && startedAt <= life.until);
  };
  const found = new Set<number>();
  for (let count = -1; count !== found.size;) {
    count = found.size;
    const members = msys.filter(({ windowsPid }) => found.has(windowsPid));
    const related = msys
      .filter((row) => members.some(({ pid, group }) => row.group === group || row.ppid === pid))
      .map(({ windowsPid }) => windowsPid);
    for (const row of processes) {
      if (startedDuring(row, row.pid)) found.add(row.pid);
      else if (startedDuring(row, row.ppid) || related.includes(row.pid)) {
        found.add(row.pid);
        known.set(row.pid, { from: row.startedAt ?? 0, until: Infinity });
      }
    }
  }
  return [...found];
}
