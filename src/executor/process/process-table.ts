/**
 * Lists the system's processes, and finds a module's processes by group, session, ancestry or mark.
 * A mark is the value of the SKEIN_EXECUTION environment variable.
 */
import { closeSync, openSync, readdirSync, readFileSync, readSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import { runProgramSync } from '../../process/run-program.ts';
import { MARKER_VARIABLE } from '../shared/messages.ts';
import { isOutOfDescriptors, withSpareDescriptors } from './spare-descriptors.ts';

export interface ProcessRow {
  readonly pid: number;
  readonly ppid: number;
  readonly group: number;
  readonly session: number;
  /** The start time, which distinguishes this process from a later one with the same ID. */
  readonly startedAt: string;
  /**
   * Resident memory in bytes. On Linux it assumes 4 KiB pages, which is enough to compare
   * processes.
   */
  readonly memory: number;
}

/** Describes which processes belong to a tree. */
export interface TreeQuery {
  /** The module's process groups. A group's ID is also that of its leader and its session. */
  readonly groups: ReadonlySet<number>;
  /**
   * Returns whether a process with this SKEIN_EXECUTION value belongs to the tree. If it is
   * omitted, process environments are not read, which saves time.
   */
  readonly owns?: (mark: string) => boolean;
  /**
   * The processes found by earlier scans, as a map from process ID to start time. It keeps them in
   * the tree after their parent has died. `findTree` adds entries.
   */
  readonly known: Map<number, string>;
}

/** A snapshot of the process table. Each environment is read on demand, at most once. */
export class ProcessTable {
  readonly rows: readonly ProcessRow[];
  readonly #children = new Map<number, ProcessRow[]>();
  readonly #marks = new Map<number, string>();
  #listedMarks: ReadonlyMap<number, string> | undefined;

  constructor(rows: readonly ProcessRow[] = readProcesses()) {
    this.rows = rows;
    for (const row of rows) getOrCreate(this.#children, row.ppid, () => []).push(row);
  }

  /**
   * Returns the value of SKEIN_EXECUTION in a process's environment, or '' if it is unset or cannot
   * be read.
   */
  mark(pid: number): string {
    if (process.platform !== 'linux') return (this.#listedMarks ??= listMarks()).get(pid) ?? '';
    return getOrCreate(this.#marks, pid, () => readMark(pid));
  }

  /**
   * Returns the living processes that match the query and all their descendants, but never this
   * process or its parent. Throws if there is no free file descriptor to read a process's
   * environment, because that process might belong to the tree.
   */
  findTree(query: TreeQuery): ProcessRow[] {
    const found = new Map<number, ProcessRow>();
    const open: ProcessRow[] = [];
    const add = (row: ProcessRow): void => {
      if (found.has(row.pid) || row.pid === process.pid || row.pid === process.ppid || row.pid <= 1)
        return;
      found.set(row.pid, row);
      query.known.set(row.pid, row.startedAt);
      open.push(row);
    };
    for (const row of this.rows) {
      if (
        query.groups.has(row.group) ||
        query.groups.has(row.session) ||
        query.known.get(row.pid) === row.startedAt
      )
        add(row);
      else if (row.session !== 0 && query.owns?.(this.mark(row.pid)) === true) add(row);
    }
    for (let row = open.pop(); row !== undefined; row = open.pop())
      this.#children.get(row.pid)?.forEach(add);
    return [...found.values()];
  }
}

/** How long a snapshot is reused, so that all callers in one turn of the event loop share it. */
const SHARED_MS = 5;
let shared: { readonly table: ProcessTable; readonly takenAt: number } | undefined;

/** Returns a snapshot of the process table that is at most SHARED_MS old. */
export function recentProcessTable(): ProcessTable {
  const now = performance.now();
  if (shared === undefined || now - shared.takenAt > SHARED_MS) {
    const table = new ProcessTable();
    shared = { table, takenAt: performance.now() };
  }
  return shared.table;
}

/**
 * Adds a tree's current processes to `query.known`. Call it while their parents are alive; an
 * orphan may be recognisable only by its SKEIN_EXECUTION variable.
 */
export function recordTree(query: TreeQuery): void {
  try {
    recentProcessTable().findTree(query);
  } catch {
    // The processes can still be found by their SKEIN_EXECUTION variable.
  }
}

/**
 * Lists the living processes from /proc, or with `ps` on other systems. Throws on failure, because
 * an empty list would mean that all have exited. On Windows the list is always empty: listing is too
 * slow there to block on, and shows neither groups nor marks. See windows-killer.ts.
 * @param skipped The IDs of processes that need not be listed.
 */
export function readProcesses(skipped?: ReadonlySet<number>): ProcessRow[] {
  if (process.platform === 'win32') return [];
  return process.platform === 'linux' ? withSpareDescriptors(() => readProc(skipped)) : readPs();
}

/** Like `readProcesses`, but on Linux without those that are too old to descend from this one. */
export function readNewerProcesses(): ProcessRow[] {
  const rows = readProcesses();
  const own = rows.find(({ pid }) => pid === process.pid);
  if (process.platform !== 'linux' || own === undefined) return rows;
  return rows.filter(({ startedAt }) => Number(startedAt) >= Number(own.startedAt));
}

function readProc(skipped: ReadonlySet<number> | undefined): ProcessRow[] {
  const rows: ProcessRow[] = [];
  for (const name of readdirSync('/proc')) {
    const first = name.charCodeAt(0);
    if (first < 0x31 || first > 0x39 || skipped?.has(Number(name)) === true) continue;
    try {
      const stat = readStat(name);
      // The command name in parentheses may contain any character, so count fields from the last
      // parenthesis.
      const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ', STAT_FIELDS);
      const [state, ppid, group, session] = fields;
      if (state === 'Z' || state === 'X') continue;
      rows.push({
        pid: Number(name),
        ppid: Number(ppid),
        group: Number(group),
        session: Number(session),
        startedAt: fields[19] ?? '',
        memory: 4096 * Number(fields[21] ?? 0),
      });
    } catch (error) {
      // Running out of file descriptors is a real failure. Any other error means that the process
      // has just exited.
      if (isOutOfDescriptors(error)) throw error;
    }
  }
  return rows;
}

/** The number of fields to parse after the command name. The last one is the resident size. */
const STAT_FIELDS = 22;
/** A buffer for the command name and STAT_FIELDS fields of at most 20 digits each. */
const statBytes = Buffer.allocUnsafeSlow(1024);

/**
 * Reads a stat file with three system calls and a shared buffer. `readFileSync` takes twice as
 * long, and this runs for every process.
 */
function readStat(pid: string): string {
  const fd = openSync(`/proc/${pid}/stat`, 'r');
  try {
    return statBytes.toString('latin1', 0, readSync(fd, statBytes, 0, statBytes.length, null));
  } finally {
    closeSync(fd);
  }
}

/**
 * Returns the number of the signal that is ending a process, or 0. Only Linux reports it, from just
 * before the process closes its files until its parent has waited for it.
 */
export function fatalSignalOf(pid: number): number {
  try {
    // Field 52 is the status that `wait` will return. Field 3 follows the name.
    const stat = readStat(String(pid));
    return Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[52 - 3]) & 0x7f;
  } catch {
    return 0;
  }
}

/**
 * Returns the page faults of the children that a process has waited for. Every child adds some.
 * Throws unless /proc shows the process.
 */
export function childFaultsOf(pid: number): number {
  const stat = readStat(String(pid));
  // That is field 11. Field 3 follows the name.
  return Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[11 - 3]);
}

/** Returns the lines that `ps` prints. Throws if it fails, because they may be incomplete. */
function runPs(...args: string[]): string[] {
  const result = runProgramSync('ps', ...args);
  if ('error' in result) throw result.error;
  if (!result.ok) throw new Error(`ps ${args.join(' ')} failed: ${result.stderr.trim()}`);
  return result.stdout.split('\n');
}

function readPs(): ProcessRow[] {
  const rows: ProcessRow[] = [];
  for (const line of runPs('-A', '-o', 'pid=,ppid=,pgid=,rss=,stat=,lstart=')) {
    const [pid, ppid, group, kib, state, ...started] = line.trim().split(/\s+/);
    if (pid === undefined || group === undefined || state?.startsWith('Z') === true) continue;
    rows.push({
      pid: Number(pid),
      ppid: Number(ppid),
      group: Number(group),
      // The `ps` of macOS shows no sessions. The root of a tree leads both a session and a group.
      session: Number(group),
      startedAt: started.join(' '),
      memory: 1024 * Number(kib),
    });
  }
  return rows;
}

/** `ps` prints the environment after the arguments, so this matches the last mark of a line. */
const listedMarkPattern = new RegExp(`^ *(\\d+) .* ${MARKER_VARIABLE}=(\\S*)`);

/** Returns the marks of this user's processes by process ID, on a system without /proc. */
function listMarks(): Map<number, string> {
  const marks = new Map<number, string>();
  for (const line of runPs('xeww', '-o', 'pid=,command=')) {
    const found = listedMarkPattern.exec(line);
    if (found !== null) marks.set(Number(found[1]), found[2]!);
  }
  return marks;
}

const markPattern = new RegExp(`(?:^|\\0)${MARKER_VARIABLE}=([^\\0]*)`);

function readMark(pid: number): string {
  try {
    const environment = withSpareDescriptors(() => readFileSync(`/proc/${pid}/environ`, 'latin1'));
    return markPattern.exec(environment)?.[1] ?? '';
  } catch (error) {
    if (isOutOfDescriptors(error)) throw error;
    return '';
  }
}

/**
 * Whether any process of the group is alive, or true if that cannot be determined. Zombies do not
 * count, because an init process that reaps them slowly would delay modules.
 */
export function groupLives(group: number): boolean {
  try {
    process.kill(-group, 0);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') return false;
  }
  try {
    return recentProcessTable().rows.some((row) => row.group === group);
  } catch {
    // The table cannot be read, so assume that the group is alive until the next poll.
    return true;
  }
}
