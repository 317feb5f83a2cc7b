/** Sends SIGKILL to whole process trees, including daemons that left their group and session. */
import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';
import { tryOr } from '../../errors.ts';
import { ProcessTable } from './process-table.ts';
import type { ProcessRow, TreeQuery } from './process-table.ts';
import { WindowsKiller } from './windows-killer.ts';

/** The killer gives up on processes that survive this many scans of the process table. */
const PASSES_MAX = 200;
const FIRST_WAITS_MS = [1, 2, 5];
const WAIT_MS = 20;

interface Request {
  readonly query: TreeQuery;
  readonly resolve: (clean: boolean) => void;
  passes: number;
}

/** Kills process trees. All pending requests share each scan of the process table. */
export class ProcessKiller {
  #requests: Request[] = [];
  #working = false;
  readonly #windows = process.platform === 'win32' ? new WindowsKiller(killQuietly) : undefined;

  /**
   * Spawns the root of a tree. Its process ID is the tree's entry in `TreeQuery.groups`.
   * @param ps On Windows, the `ps.exe` that belongs to the program, if it is a shell.
   */
  spawnRoot(
    program: string,
    args: readonly string[],
    options: SpawnOptions,
    ps?: string,
  ): ChildProcess {
    const spawnedAt = Date.now();
    const child = spawn(program, args, {
      ...options,
      // With its own session and process group, the whole tree can be signalled, and signals to the
      // supervisor's group do not reach it. On Windows, a detached process has no console, so each
      // program that it starts would open a window.
      detached: this.#windows === undefined,
      windowsHide: true,
    });
    this.#windows?.track(child, spawnedAt, ps);
    return child;
  }

  /**
   * Resolves to true once the whole tree is dead, or to false if a process survived
   * (uninterruptible I/O, or no permission).
   */
  kill(query: TreeQuery): Promise<boolean> {
    if (this.#windows !== undefined) return this.#windows.kill(query.groups);
    return new Promise((resolve) => {
      this.#requests.push({ query, resolve, passes: 0 });
      if (this.#working) return;
      this.#working = true;
      void this.#work();
    });
  }

  async #work(): Promise<void> {
    // Yield, so that all requests made in this tick share the first scan.
    await Promise.resolve();
    for (let pass = 0; this.#requests.length > 0; pass++) {
      const table = look();
      this.#requests = this.#requests.filter((request) => !this.#finished(request, table));
      if (this.#requests.length > 0)
        await new Promise((resolve) => setTimeout(resolve, FIRST_WAITS_MS[pass] ?? WAIT_MS));
    }
    this.#working = false;
  }

  #finished(request: Request, table: ProcessTable | undefined): boolean {
    const doomed = treeIn(table, request.query);
    const spent = request.passes++ >= PASSES_MAX;
    if (doomed?.length !== 0 && !spent) {
      for (const group of request.query.groups) killQuietly(-group);
      for (const row of doomed ?? []) killQuietly(row.pid);
      return false;
    }
    request.resolve(doomed?.length === 0);
    return true;
  }
}

/**
 * Reads the process table, or returns undefined if that fails. Process groups can be killed without
 * the table, and killing them frees resources for the next attempt.
 */
function look(): ProcessTable | undefined {
  return tryOr(() => new ProcessTable(), undefined);
}

function treeIn(table: ProcessTable | undefined, query: TreeQuery): ProcessRow[] | undefined {
  return tryOr(() => table?.findTree(query), undefined);
}

/**
 * Sends a signal without throwing. Returns false if the process no longer exists.
 * @param pid A negative value means a process group.
 */
export function killQuietly(pid: number, signal: NodeJS.Signals = 'SIGKILL'): boolean {
  try {
    process.kill(pid, signal);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}
