/** Kills whole process trees on Windows. */
import type { ChildProcess } from 'node:child_process';
import { systemProgram } from '../shared/search-path.ts';
import { listMsysProcesses, listWindowsProcesses, outputOf } from './windows-processes.ts';
import { findWindowsTree, type Lifetime } from './windows-tree.ts';

/** The killer gives up on processes that survive this many listings. */
const PASSES_MAX = 10;
/** Windows takes start times from a clock that may lag `Date.now` by one tick of 16 ms. */
const CLOCK_TICK_MS = 20;

/** The system calls of the killer, which tests replace. */
export interface WindowsSystem {
  readonly list: typeof listWindowsProcesses;
  readonly listMsys: typeof listMsysProcesses;
  readonly kill: (pid: number) => void;
  /** Kills a living process and the descendants that Windows itself can find. */
  readonly taskkill: (pid: number) => Promise<unknown>;
  readonly now: () => number;
}

interface Root {
  readonly life: Lifetime;
  readonly ps: string | undefined;
}

export class WindowsKiller {
  readonly #system: WindowsSystem;
  readonly #roots = new Map<number, Root>();
  #listing: ReturnType<WindowsSystem['list']> | undefined;
  #previous: Promise<unknown> | undefined;

  constructor(kill: WindowsSystem['kill'], system: Partial<WindowsSystem> = {}) {
    this.#system = {
      list: listWindowsProcesses,
      listMsys: listMsysProcesses,
      taskkill: (pid) => outputOf(systemProgram('taskkill.exe'), ['/F', '/T', '/PID', `${pid}`]),
      now: Date.now,
      kill,
      ...system,
    };
  }

  /**
   * Records a new child as the root of a tree. It can be killed until its `exit` listeners have run.
   * @param spawnedAt The time just before it was spawned.
   * @param ps The `ps.exe` of MSYS2, if the child is a shell.
   */
  track(child: Pick<ChildProcess, 'pid' | 'once'>, spawnedAt: number, ps?: string): void {
    const { pid } = child;
    if (pid === undefined) return;
    const root = { life: { from: spawnedAt - CLOCK_TICK_MS, until: Infinity }, ps };
    this.#roots.set(pid, root);
    child.once('exit', () => {
      root.life.until = this.#system.now();
      queueMicrotask(() => this.#roots.get(pid) === root && this.#roots.delete(pid));
    });
  }

  /** Resolves to true once the trees of these roots are dead, or to false if that is uncertain. */
  async kill(pids: ReadonlySet<number>): Promise<boolean> {
    const roots = [...this.#roots].filter(([pid]) => pids.has(pid));
    if (roots.length === 0) return true;
    const { listMsys, kill, taskkill, now } = this.#system;
    const known = new Map(roots.map(([pid, { life }]) => [pid, life]));
    const ps = roots.find(([, root]) => root.ps !== undefined)?.[1].ps;
    for (let pass = 0; pass < PASSES_MAX; pass++) {
      const [processes, msys] = await Promise.all([
        this.#list(),
        ps === undefined ? [] : listMsys(ps),
      ]);
      if (processes === undefined) break;
      const doomed = findWindowsTree(known, processes, msys);
      if (doomed.length === 0) return true;
      for (const pid of doomed) {
        kill(pid);
        const life = known.get(pid)!;
        life.until = Math.min(life.until, now());
      }
    }
    for (const [pid, { life }] of roots) {
      if (life.until === Infinity) await taskkill(pid);
      if (life.until === Infinity) kill(pid);
    }
    return false;
  }

  /**
   * Lists the processes, which may take a second. Callers share a listing only if it has not begun,
   * because an earlier one may lack their processes.
   */
  #list(): ReturnType<WindowsSystem['list']> {
    this.#listing ??= Promise.resolve(this.#previous).then(() => {
      this.#listing = undefined;
      return (this.#previous = this.#system.list());
    });
    return this.#listing;
  }
}
