/** Runs a helper program that works for a module within the limits of all modules together. */
import type { Program, ProgramResult } from '../../../process/run-program.ts';
import { runAtLowPriority } from '../priority.ts';
import { START_FAILED } from '../start-program.ts';
import type { Cgroups } from './cgroups.ts';

/** The shell joins the group in its first argument, and becomes the program in the others. */
const JOIN = `echo 0 > "$1/cgroup.procs" || exit ${START_FAILED}; shift; exec "$@"`;

export interface HelperLimits {
  /** Without it, the program stays in the node's cgroup. */
  readonly cgroups?: Cgroups | undefined;
  /** The value of `--module-nice`. Without it, the program has the node's priority. */
  readonly nice?: number | undefined;
}

/**
 * If limits are enforced, the program gets a group like that of a module without `requires`. In its
 * module's own group, its page cache would blur that module's peak.
 */
export async function runLimited(
  program: Program,
  { cgroups, nice }: HelperLimits = {},
): Promise<ProgramResult> {
  if (cgroups?.limitsOf({}) === undefined) return runAtLowPriority(program, nice);
  const cgroup = cgroups.create({});
  try {
    const argv = ['/bin/sh', '-c', JOIN, 'skein', cgroup.enter(), ...program.argv] as const;
    const result = await runAtLowPriority({ ...program, argv }, nice);
    const isOutOfMemory = !result.ok && (cgroup.oomKills() ?? 0) > 0;
    return isOutOfMemory ? { ...result, stderr: 'it ran out of memory' } : result;
  } finally {
    cgroup.remove();
  }
}
