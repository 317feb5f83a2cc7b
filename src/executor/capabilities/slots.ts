/**
 * Caps the slot count by the system's limits on open files and processes. Modules beyond those
 * limits would fail to start and be requeued.
 */
import { limitsOf, processesLeft } from '../../io/process-limits.ts';

/** File descriptors reserved for the supervisor itself and for moving files. */
const DESCRIPTORS_RESERVED = 64;
/** A module needs a pipe and a file for its log, and a pooled process also needs an IPC channel. */
const DESCRIPTORS_PER_MODULE = 3;
/**
 * The share of the process limit that is reserved for the threads of the supervisor and of pooled
 * processes.
 */
const PROCESSES_RESERVED = 64;
/** A module needs a shell and the command that the shell starts. */
const PROCESSES_PER_MODULE = 2;
/** The number of extra file descriptors, and of extra processes, that each launcher needs. */
const PER_LAUNCHER = 2;

export interface SlotsAllowed {
  readonly slots: number;
  /**
   * A message that explains why there are fewer slots than requested. It is '' if all slots were
   * granted.
   */
  readonly why: string;
}

export function slotsAllowed(
  asked: number,
  openFiles = limitsOf('self').openFiles?.soft ?? Infinity,
  processes = processesLeft(),
): SlotsAllowed {
  const byFiles = share(openFiles - DESCRIPTORS_RESERVED, DESCRIPTORS_PER_MODULE);
  const byProcesses = share(processes - PROCESSES_RESERVED, PROCESSES_PER_MODULE);
  const slots = Math.min(byFiles, byProcesses);
  if (slots >= asked) return { slots: asked, why: '' };
  const cause =
    byFiles <= byProcesses
      ? `the limit on open files is ${openFiles} (ulimit -n)`
      : `only ${processes} more processes can be started (ulimit -u, or the limit of the service or container)`;
  return { slots, why: `using ${slots} slots instead of ${asked}: ${cause}` };
}

/**
 * Returns how many launcher processes fit within the system limits after reserving resources for
 * `slots` modules. Commands can run without launchers, so those must not use resources that
 * modules need.
 */
export function launchersAllowed(
  slots: number,
  openFiles = limitsOf('self').openFiles?.soft ?? Infinity,
  processes = processesLeft(),
): number {
  const left = Math.min(
    openFiles - DESCRIPTORS_RESERVED - slots * DESCRIPTORS_PER_MODULE,
    processes - PROCESSES_RESERVED - slots * PROCESSES_PER_MODULE,
  );
  return Math.max(0, Math.floor(left / PER_LAUNCHER));
}

/**
 * Returns how many modules fit into `left` units of a resource if a module needs `each` units. The
 * result is at least 1; if even one module does not fit, it waits until resources are free.
 */
function share(left: number, each: number): number {
  return Math.max(1, Math.floor(left / each));
}
