/**
 * How much memory executions take, and whose process the system has ended since none was left. Nobody tells that of a process
 * that is gone, so processes are looked at while they live: often while they are young, and never for more than 2 % of the time.
 */
import { writeFileSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { textOf } from '../../process-limits.ts';
import { oomKillCounter } from './oom-kills.ts';
import { ProcessTable, type ProcessRow, type TreeQuery } from './process-table.ts';

/** What ends sooner is not looked at. */
const FIRST_LOOK_MS = 50;
const LOOK_MS_MAX = 1_000;
/** The next look comes when the youngest execution is older by this share of its age. */
const AGE_SHARE = 0.25;
const COST_SHARE = 50;
/** A process that the system has ended for want of memory is gone so much later at most. */
const GOING_MS = 5_000;
/** It had at least so much. */
const VICTIM_BYTES_MIN = 32 * 1024 * 1024;

/** What is known of one execution. */
export class MemoryUse {
  readonly tree: Pick<TreeQuery, 'groups' | 'known'>;
  readonly since = performance.now();
  /** Most that its processes had at one time, bytes; 0 = not known. */
  peak = 0;
  /** The system has ended one of its processes for want of memory. */
  starved = false;
  /** What the system calls the peak of its processes is its own: no other execution was in them before. */
  isFresh: boolean;

  constructor(group: number, isFresh: boolean) {
    this.tree = { groups: new Set([group]), known: new Map() };
    this.isFresh = isFresh;
  }
}

/** What is told of it with the end. */
export function memoryOf(use: Pick<MemoryUse, 'peak'> | undefined): { readonly memory?: number } {
  return use === undefined || use.peak === 0 ? {} : { memory: use.peak };
}

export class MemoryWatch {
  readonly #uses = new Set<MemoryUse>();
  readonly #countKills: () => number;
  /** The last look, while there is anything to look at. */
  #before: { readonly rows: readonly ProcessRow[]; readonly kills: number } | undefined;
  /** Kills that were counted while it was not known yet whom they met, and until when that is asked. */
  #owed = { kills: 0, until: Infinity };
  #timer: NodeJS.Timeout | undefined;
  #dueAt = Infinity;

  constructor(countKills = oomKillCounter()) {
    this.#countKills = countKills;
  }

  /** @param group of its processes. @param isFresh no other execution was in it before. */
  begin(group: number, isFresh = true): MemoryUse {
    const use = new MemoryUse(group, isFresh);
    this.#uses.add(use);
    this.#plan(FIRST_LOOK_MS);
    return use;
  }

  /** The execution has ended. @param isKilled by SIGKILL. */
  end(use: MemoryUse, isKilled: boolean): void {
    const isYoung = performance.now() - use.since < FIRST_LOOK_MS;
    if (!isYoung && this.#isOwed()) {
      use.starved ||= isKilled;
      this.#look();
    }
    this.#uses.delete(use);
    if (this.#uses.size === 0) this.#before = undefined;
  }

  /** Whether the system has ended somebody of whom nothing is known yet. */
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
    // Functions come and go in less than a millisecond, and there is always one.
    if (Math.max(...ages) >= FIRST_LOOK_MS) this.#look();
    const { user, system } = process.cpuUsage(before);
    const costMs = (user + system) / 1_000;
    const dueMs = Math.min(Math.max(AGE_SHARE * Math.min(...ages), FIRST_LOOK_MS), LOOK_MS_MAX);
    this.#plan(Math.max(dueMs, COST_SHARE * costMs));
  }

  #look(): void {
    const table = processesNow();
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
  }

  /** The system ends the largest processes. Those of others come and go, and say nothing. */
  #blame(gone: readonly ProcessRow[]): void {
    const uses = [...this.#uses];
    const victims = gone
      .filter(({ memory }) => memory >= VICTIM_BYTES_MIN)
      .map((row) => ({ ...row, use: uses.find(({ tree }) => has(tree, row)) }))
      .filter(({ use }) => use !== undefined)
      .toSorted((a, b) => b.memory - a.memory)
      .slice(0, this.#owed.kills);
    this.#owed = { ...this.#owed, kills: this.#owed.kills - victims.length };
    for (const { use } of victims) use!.starved = true;
  }
}

function has({ known }: MemoryUse['tree'], { pid, startedAt }: ProcessRow): boolean {
  return known.get(pid) === startedAt;
}

/** With what each had at most: one that is on its way out has given it back. */
function withMost(before: readonly ProcessRow[], now: readonly ProcessRow[]): ProcessRow[] {
  const known = new Map(before.map((row) => [row.pid, row]));
  return now.map((row) => {
    const earlier = known.get(row.pid);
    return earlier?.startedAt === row.startedAt && earlier.memory > row.memory ? earlier : row;
  });
}

/** @returns undefined where there is none, or none now. */
function processesNow(): ProcessTable | undefined {
  try {
    return new ProcessTable();
  } catch {
    return undefined;
  }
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
    // Programs and libraries are there once, whoever uses them.
    shared = Math.max(shared, sizeOf('RssFile') + sizeOf('RssShmem'));
    if (use.isFresh) use.peak = Math.max(use.peak, sizeOf('VmHWM'));
    else forgetPeak(pid);
  }
  // Of those that are gone nobody asks any more, and a build starts very many.
  const living = new Set(rows.map(({ pid }) => pid));
  for (const pid of use.tree.known.keys()) if (!living.has(pid)) use.tree.known.delete(pid);
  use.isFresh = true;
  use.peak = Math.max(use.peak, own + shared);
}

/** From now on the system tells what the process has at most from now on. */
function forgetPeak(pid: number): void {
  try {
    writeFileSync(`/proc/${pid}/clear_refs`, '5');
  } catch {
    // It has ended, or what it had before counts.
  }
}
