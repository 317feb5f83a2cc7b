/** The number of reserved CPUs that a command reads from its environment. */

export const CPUS_VARIABLE = 'SKEIN_CPUS';

/** Converts `requires.cpu` to a number that a program accepts as its thread count. */
export function wholeCpus(cpu: number): number {
  return Math.max(1, Math.floor(cpu));
}
