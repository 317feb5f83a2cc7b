/**
 * Reads the process table for periodic measurements. Most of a host's processes are unrelated to
 * Skein, and stay so, because a process can join neither another's descendants nor its session. They
 * are therefore read only now and then. A process that reuses one of their IDs may be missed until
 * then, so never use a sample to decide that a tree has ended.
 */
import { ProcessTable, readProcesses, type TreeQuery } from './process-table.ts';

/** How long unrelated processes are skipped. */
const SKIP_MS = 3_000;

export class ProcessSampler {
  #unrelated: ReadonlySet<number> = new Set();
  #skipUntil = -Infinity;
  /** Whether the latest sample skipped unrelated processes, which only Linux can. */
  isPartial = false;

  /**
   * Returns a table with at least the descendants of this process, the processes of `trees`, and all
   * others in their sessions. Throws like `readProcesses`.
   */
  sample(trees: readonly TreeQuery[], now: number): ProcessTable {
    this.isPartial = process.platform === 'linux' && now < this.#skipUntil;
    if (this.isPartial) return new ProcessTable(readProcesses(this.#unrelated));
    const table = new ProcessTable();
    this.#unrelated = unrelatedIn(table, trees);
    this.#skipUntil = now + SKIP_MS;
    return table;
  }

  /** Makes the next sample complete if it would skip this process. */
  include(pid: number): void {
    if (this.#unrelated.has(pid)) this.#skipUntil = -Infinity;
  }
}

function unrelatedIn(table: ProcessTable, trees: readonly TreeQuery[]): Set<number> {
  const children = table.rows.filter(({ ppid }) => ppid === process.pid);
  const known = new Map(children.map(({ pid, startedAt }) => [pid, startedAt]));
  const members = [{ groups: new Set<number>(), known }, ...trees].flatMap((tree) =>
    table.findTree(tree),
  );
  const sessions = new Set(members.map(({ session }) => session));
  const related = new Set(table.findTree({ groups: sessions, known }));
  return new Set(table.rows.filter((row) => !related.has(row)).map(({ pid }) => pid));
}
