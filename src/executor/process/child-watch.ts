/**
 * Proves that a function's child processes had ended before a stop signal, which therefore cannot
 * have cut their work short. A child may leave a daemon, so its exit is not enough: the pooled process
 * must have been seen alone in its tree, and have had no child since. Only Linux can show that.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { tryOr } from '../../errors.ts';
import {
  childFaultsOf,
  ProcessTable,
  readNewerProcesses,
  type TreeQuery,
} from './process-table.ts';

const SAMPLE_MS_MIN = 1_000;
/** The shortest delay until the next sample, as a multiple of the latest one's CPU time. */
const COST_SHARE = 100;
/** This is well above SIGNAL_SPREAD_MS, because a busy supervisor notices its signal late. */
const MARGIN_MS = 1_000;

interface Watched {
  readonly pid: number;
  /** When the process was first seen alone with this `childFaultsOf`. */
  alone?: { readonly at: number; readonly faults: number };
}

export class ChildWatch {
  readonly #watched = new Map<TreeQuery, Watched>();
  #timer: NodeJS.Timeout | undefined;

  /** Watches the tree of the process `pid` until `end` is called. */
  begin(tree: TreeQuery, pid: number): void {
    if (process.platform !== 'linux') return;
    this.#watched.set(tree, { pid });
    if (this.#timer === undefined) this.#plan(SAMPLE_MS_MIN);
  }

  end(tree: TreeQuery): void {
    this.#watched.delete(tree);
  }

  /** Whether the process is known to have been alone from well before `time` until now. */
  endedWellBefore(tree: TreeQuery, time = performance.now()): boolean {
    const watched = this.#watched.get(tree);
    if (watched?.alone === undefined || watched.alone.at > time - MARGIN_MS) return false;
    const { pid, alone } = watched;
    // In this order, a child that is waited for between the two reads is seen too.
    return tryOr(() => !hasChildren(pid) && childFaultsOf(pid) === alone.faults, false);
  }

  #plan(delayMs: number): void {
    this.#timer = setTimeout(() => this.#onTimer(), delayMs).unref();
  }

  #onTimer(): void {
    this.#timer = undefined;
    if (this.#watched.size === 0) return;
    const before = process.cpuUsage();
    tryOr(() => this.#sample(), undefined);
    const { user, system } = process.cpuUsage(before);
    this.#plan(Math.max(SAMPLE_MS_MIN, (COST_SHARE * (user + system)) / 1_000));
  }

  /** Reads the process table only if the last child of a process has ended since it was seen alone. */
  #sample(): void {
    const changed = [...this.#watched].flatMap(([tree, watched]) => {
      const faults = tryOr(() => childFaultsOf(watched.pid), 0);
      const isNew = faults > (watched.alone?.faults ?? 0);
      return isNew && !hasChildren(watched.pid) ? { tree, watched, faults } : [];
    });
    if (changed.length === 0) return;
    const table = new ProcessTable(readNewerProcesses());
    for (const { tree, watched, faults } of changed) {
      const members = table.findTree({ ...tree, known: new Map() });
      if (members.every(({ pid }) => pid === watched.pid))
        watched.alone = { at: performance.now(), faults };
    }
  }
}

/** Whether a process has a child, even a zombie, or true if that cannot be determined. */
function hasChildren(pid: number): boolean {
  const threads = `/proc/${pid}/task`;
  const isParent = (thread: string): boolean =>
    readFileSync(`${threads}/${thread}/children`).length > 0;
  return tryOr(() => readdirSync(threads).some(isParent), true);
}
