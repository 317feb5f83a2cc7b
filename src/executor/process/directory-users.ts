/** Finds out through Linux's /proc whether any process can still write to a directory. */
import { readdirSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import { MARKER_VARIABLE } from '../shared/messages.ts';

export interface DirectoryUse {
  /** The end of the directory's path. It must be long enough to match no other directory. */
  readonly name: string;
  /** The SKEIN_EXECUTION value of the execution that used the directory. */
  readonly mark: string;
  /** The wall time at which that execution started. */
  readonly startedAt: number;
}

/** The kernel's timestamps lag behind the wall clock by less than this. */
const CLOCK_LAG_MS = 20;
/** How often /proc is listed at most, if processes keep exiting during the scan. */
const ROUNDS_MAX = 8;

/** `gone` means that the process has exited, possibly after starting another. */
type Finding = 'uses' | 'clear' | 'gone';

export class DirectoryUsers {
  /** The processes that are not worth inspecting again: kernel threads and those of other users. */
  #opaque = new Set<string>();

  /**
   * Whether a process has its working directory or an open file in the directory. A process that
   * started during the execution also counts if it has the execution's mark, or has mapped or
   * mounted a part of the directory. Returns true if the scan fails.
   */
  isInUse(use: DirectoryUse): boolean {
    // The node and the supervisor keep no files open in working directories.
    const seen = new Set([String(process.pid), String(process.ppid)]);
    const opaque = new Set<string>();
    try {
      for (let round = 0; round < ROUNDS_MAX; round++) {
        let isComplete = true;
        for (const pid of readdirSync('/proc')) {
          if (!/^\d/.test(pid) || seen.has(pid)) continue;
          seen.add(pid);
          const finding = this.#inspect(pid, use, opaque);
          if (finding === 'uses') return true;
          if (finding === 'gone') isComplete = false;
        }
        this.#opaque = opaque;
        if (isComplete) return false;
      }
    } catch {
      // The supervisor may be out of file descriptors.
    }
    return true;
  }

  #inspect(pid: string, use: DirectoryUse, opaque: Set<string>): Finding {
    // A process's directory in /proc is never older than the process.
    const stats = statSync(`/proc/${pid}`, { throwIfNoEntry: false });
    if (stats === undefined) return 'gone';
    const isNew = stats.ctimeMs >= use.startedAt - CLOCK_LAG_MS;
    if (!isNew && this.#opaque.has(pid)) {
      opaque.add(pid);
      return 'clear';
    }
    try {
      // This throws for kernel threads and zombies, which have no program.
      readlinkSync(`/proc/${pid}/exe`);
      return holds(pid, use.name) || (isNew && refersTo(pid, use)) ? 'uses' : 'clear';
    } catch (error) {
      if (!isDenied(error) && !isGone(error)) throw error;
      opaque.add(pid);
      if (!isNew) return 'clear';
      return isGone(error) ? 'gone' : inspectForeign(pid, use.name);
    }
  }
}

function holds(pid: string, name: string): boolean {
  if (readlinkSync(`/proc/${pid}/cwd`).includes(name)) return true;
  return readdirSync(`/proc/${pid}/fd`).some((fd) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${fd}`).includes(name);
    } catch (error) {
      if (isGone(error)) return false;
      throw error;
    }
  });
}

function refersTo(pid: string, { name, mark }: DirectoryUse): boolean {
  const environment = read(pid, 'environ');
  return (
    // The marks of an execution's services have a suffix.
    ['\0', '-'].some((end) => environment.includes(`${MARKER_VARIABLE}=${mark}${end}`)) ||
    read(pid, 'maps').includes(name) ||
    read(pid, 'mountinfo').includes(name)
  );
}

/**
 * Inspects a process of another user, whose files are hidden. It counts if it has mounted the
 * directory, as a container does, or if a module started it, as with `sudo`.
 */
function inspectForeign(pid: string, name: string): Finding {
  try {
    if (read(pid, 'mountinfo').includes(name)) return 'uses';
    for (let at = pid; Number(at) > 1; at = /^PPid:\s*(\d+)/m.exec(read(at, 'status'))?.[1] ?? '')
      if (Number(at) === process.pid) return 'uses';
    return 'clear';
  } catch (error) {
    if (isGone(error)) return 'gone';
    if (isDenied(error)) return 'clear';
    throw error;
  }
}

function read(pid: string, file: string): string {
  return readFileSync(`/proc/${pid}/${file}`, 'latin1');
}

function isDenied(error: unknown): boolean {
  return ['EACCES', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '');
}

/** Reading the mounts of an exiting process fails with EINVAL. */
function isGone(error: unknown): boolean {
  return ['ENOENT', 'ESRCH', 'EINVAL'].includes((error as NodeJS.ErrnoException).code ?? '');
}
