/** The simulator's exit codes. */
import type { Invariant } from '../checkers/checker.ts';

export const EXIT_OK = 0;
/** With `--pipeline`: the run ended without succeeding. */
export const EXIT_RUN_FAILED = 1;
/** An argument or input file is invalid. */
export const EXIT_USAGE = 2;
/** With `--pipeline`: the run had not ended at the time limit. */
export const EXIT_PENDING = 8;
/** A node crashed without an injected fault. */
export const EXIT_CRASH = 10;
/** A liveness invariant was violated: a healthy majority made no progress. */
export const EXIT_LIVENESS = 11;
/** A safety invariant was violated. */
export const EXIT_CORRECTNESS = 12;

export function exitCodeOf(invariant: Invariant): number {
  if (invariant === 'crash') return EXIT_CRASH;
  return /^[LT]\d/.test(invariant) ? EXIT_LIVENESS : EXIT_CORRECTNESS;
}
