/** How many modules the limits of this machine allow at a time: more would only be begun to be handed back. */
import { limitsOf, processesLeft } from '../process-limits.ts';

/** Of a supervisor for itself, and while files are moved. */
const DESCRIPTORS_RESERVED = 64;
/** What it prints comes through a pipe and goes into a file; a pooled process has a channel, too. */
const DESCRIPTORS_PER_MODULE = 3;
/** The threads of the supervisor and of pooled processes. */
const PROCESSES_RESERVED = 64;
/** A shell and what it starts. */
const PROCESSES_PER_MODULE = 2;
/** A launcher takes so many descriptors and so many processes beyond those of a module. */
const PER_LAUNCHER = 2;

export interface SlotsAllowed {
  readonly slots: number;
  /** Why they are fewer than were asked for, for people; '' when they are not. */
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

/** How many launchers fit into what these slots leave: commands that start faster must not be handed back for it. */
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

/** At least one, which waits until there is room. */
function share(left: number, each: number): number {
  return Math.max(1, Math.floor(left / each));
}
