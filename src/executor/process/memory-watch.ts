/**
 * Measures the memory use of executions, and attributes OOM kills to them. The system keeps neither
 * fact about a process that has exited, so processes are sampled while they run. Recently started
 * executions are sampled more often, and sampling takes at most 2 % of the time. A cgroup keeps both
 * facts, and then the samples only separate the processes' memory from the page cache.
 */
import { writeFileSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { tryOr } from '../../errors.ts';
import { textOf } from '../../io/process-limits.ts';
import type { Cgroup } from './cgroups/cgroup.ts';
import { oomKillCounter } from './oom-kills.ts';
import { ProcessSampler } from './process-sampler.ts';
import type { ProcessRow, ProcessTable, TreeQuery } from './process-table.ts';

/** Executions shorter than this are never sampled. */
const FIRST_LOOK_MS = 50;
const LOOK_MS_MAX = 1_000;
/**
 * The delay until the next sample, as a fraction of how long the newest execution has been running.
 */
const AGE_SHARE = 0.25;
/** The shortest delay until the next sample, as a multiple of the latest one's CPU time. */
const COST_SHARE = 50;
const PARTIAL_COST_SHARE = 100;
/**
 * The longest expected delay between the kernel counting an OOM kill and the killed process leaving
 * the process table.
 */
const GOING_MS = 5_000;
/** Smaller processes are never considered victims of the OOM killer. */
const VICTIM_BYTES_MIN = 32 * 1024 * 1024;

/** The memory measurements of one execution. */
export class MemoryUse {
  readonly tree: Pick<TreeQuery, 'groups' | 'known'>;
  readonly since = performance.now();
  /** The highest combined memory use of the execution's processes in bytes, or 0 if unknown. */
  peak = 0;
  /** Whether the samples show that the OOM killer has killed one of the execution's processes. */
  oomKilled = false;
  /**
   * Whether the kernel's peak counter (VmHWM) covers only this execution, and not an earlier one in
   * the same process.
   */
  isFresh: boolean;
  readonly cgroup: Cgroup | undefined;

  constructor(group: number, isFresh: boolean, cgroup?: Cgroup) {
    this.cgroup = cgroup;
    this.tree = { groups: new Set([group]), known: new Map() };
    this.isFresh = isFresh;
  }
}

/** Returns the `memory` field of the `end` message, which is omitted if the peak is unknown. */
export function memoryOf(use: Pick<MemoryUse, 'peak'> | undefined): { readonly memory?: number } {
  return use === undefined || use.peak === 0 ? {} : { memory: use.peak };
}

export class MemoryWatch {
  readonly #uses = new Set<MemoryUse>();
  readonly #sampler = new ProcessSampler();
  readonly #countKills: () => number;
  /** Receives the process table of each sample, which is too costly to read twice. */
  onSample: ((table: ProcessTable) => void) | undefined;
  /** The previous sample. It is dropped when no execution is being watched. */
  #before: { readonly rows: readonly ProcessRow[]; readonly kills: number } | undefined;
  /** The OOM kills not yet attributed to an execution, and the time at which to stop trying. */
  #owed = { kills: 0, until: Infinity };
  #timer: NodeJS.Timeout | undefined;
  #dueAt = Infinity;

  constructor(countKills = oomKillCounter()) {
    this.#countKills = countKills;
  }

  /**
   * Starts watching a process group.
   * @param isFresh Whether no earlier execution ran in the group.
   */
  begin(group: number, isFresh = true, cgroup?: Cgroup): MemoryUse {
    const use = new MemoryUse(group, isFresh, cgroup);
    this.#uses.add(use);
    this.#sampler.include(group);
    this.#plan(FIRST_LOOK_MS);
    return use;
  }

  /**
   * Stops watching an execution that has ended.
   * @param isKilled Whether it died of SIGKILL.
   */
  end(use: MemoryUse, isKilled: boolean): void {
    const isYoung = performance.now() - use.since < FIRST_LOOK_MS;
    if (!isYoung && this.#isOwed()) {
      use.oomKilled ||= isKilled;
      this.#look();
    }
    this.#uses.delete(use);
    if (this.#uses.size === 0) this.#before = undefined;
  }

  /** Whether an OOM kill has happened that is not yet attributed to an execution. */
  #isOwed(): boolean {
    if (this.#before === undefined) return false;
    return this.#owed.kills > 0 || this.#countKills() > this.#before.kills;
  }

  #plan(delayMs: number): void {
    const at = performance.now() + delayMs;
    if (at >= this.#dueAt) return;
    clearTimeout(this.#timer);
    this.#dueAt = at;
    this.#timer = setTimeout(() => this.#onTimer(), delayMs).unref();
  }

  #onTimer(): void {
    this.#dueAt = Infinity;
    const now = performance.now();
    const before = process.cpuUsage();
    const ages = Array.from(this.#uses, ({ since }) => now - since);
    if (ages.length === 0) return;
    // Skip the sample if every execution started less than FIRST_LOOK_MS ago. A stream of
    // sub-millisecond functions would otherwise be sampled constantly.
    if (Math.max(...ages) >= FIRST_LOOK_MS) this.#look();
    const { user, system } = process.cpuUsage(before);
    const costMs = (user + system) / 1_000;
    const dueMs = Math.min(Math.max(AGE_SHARE * Math.min(...ages), FIRST_LOOK_MS), LOOK_MS_MAX);
    const costShare = this.#sampler.isPartial ? PARTIAL_COST_SHARE : COST_SHARE;
    this.#plan(Math.max(dueMs, costShare * costMs));
  }

  #look(): void {
    const trees = Array.from(this.#uses, ({ tree }) => tree);
    const table = tryOr(() => this.#sampler.sample(trees, performance.now()), undefined);
    if (table === undefined) return;
    const kills = this.#countKills();
    const { rows, kills: killsBefore } = this.#before ?? { rows: [], kills };
    const now = performance.now();
    if (kills > killsBefore)
      this.#owed = { kills: this.#owed.kills + kills - killsBefore, until: now + GOING_MS };
    else if (now > this.#owed.until) this.#owed = { kills: 0, until: Infinity };
    if (this.#owed.kills > 0) this.#blame(goneSince(rows, table.rows));
    for (const use of this.#uses) measure(use, table.findTree(use.tree));
    this.#before = { rows: withMost(rows, table.rows), kills };
    this.onSample?.(table);
  }

  /**
   * Decides which executions the OOM killer hit. It kills the largest process, so the largest
   * processes that vanished since the last sample are taken as its victims. Processes that belong
   * to no execution are ignored.
   */
  #blame(gone: readonly ProcessRow[]): void {
    const uses = [...this.#uses];
    const victims = gone
      .filter(({ memory }) => memory >= VICTIM_BYTES_MIN)
      .map((row) => ({ ...row, use: uses.find(({ tree }) => has(tree, row)) }))
      .filter(({ use }) => use !== undefined)
      .toSorted((a, b) => b.memory - a.memory)
      .slice(0, this.#owed.kills);
    this.#owed = { ...this.#owed, kills: this.#owed.kills - victims.length };
    for (const { use } of victims) use!.oomKilled = true;
  }
}

function has({ known }: MemoryUse['tree'], { pid, startedAt }: ProcessRow): boolean {
  return known.get(pid) === startedAt;
}

/**
 * Returns the rows of `now`, each with the highest memory use seen so far for that process. The
 * latest value would mislead, because a dying process has already released its memory.
 */
function withMost(before: readonly ProcessRow[], now: readonly ProcessRow[]): ProcessRow[] {
  const known = new Map(before.map((row) => [row.pid, row]));
  return now.map((row) => {
    const earlier = known.get(row.pid);
    return earlier?.startedAt === row.startedAt && earlier.memory > row.memory ? earlier : row;
  });
}

function goneSince(before: readonly ProcessRow[], now: readonly ProcessRow[]): ProcessRow[] {
  const living = new Map(now.map(({ pid, startedAt }) => [pid, startedAt]));
  return before.filter(({ pid, startedAt }) => living.get(pid) !== startedAt);
}

function measure(use: MemoryUse, rows: readonly ProcessRow[]): void {
  let own = 0;
  let shared = 0;
  for (const { pid, memory } of rows) {
    const status = process.platform === 'linux' ? textOf(`/proc/${pid}/status`) : '';
    if (status === '') {
      own += memory;
      continue;
    }
    const sizeOf = (name: string): number =>
      1024 * Number(new RegExp(`^${name}:\\s*(\\d+) kB$`, 'm').exec(status)?.[1] ?? 0);
    own += sizeOf('RssAnon') + sizeOf('VmSwap');
    // Executables and libraries are shared between processes, so count them only once.
    shared = Math.max(shared, sizeOf('RssFile') + sizeOf('RssShmem'));
    if (use.isFresh) use.peak = Math.max(use.peak, sizeOf('VmHWM'));
    else forgetPeak(pid);
  }
  // Forget processes that have exited, because a build may start very many.
  const living = new Set(rows.map(({ pid }) => pid));
  for (const pid of use.tree.known.keys()) if (!living.has(pid)) use.tree.known.delete(pid);
  use.cgroup?.sample();
  use.isFresh = true;
  use.peak = Math.max(use.peak, own + shared);
}

/** Resets the kernel's peak memory counter of a process. */
function forgetPeak(pid: number): void {
  try {
    writeFileSync(`/proc/${pid}/clear_refs`, '5');
  } catch {
    // Either the process has exited, or the reset failed. In the second case, the peak of an
    // earlier execution is counted too.
  }
}
