/**
 * Decides the result of a run that has no work left. `end-run.ts` gathers the facts and applies the
 * outcome.
 */

export interface RunResultFacts {
  /** Whether the run was cancelled or failed early, and has been cleaning up since. */
  readonly wasStopped: boolean;
  /** Whether a module has failed without `continue-on-error`. This may scan all modules. */
  readonly hasFault: () => boolean;
}

export type RunResultOutcome =
  /** The run ends with the phase and the reason that were recorded when it was stopped. */
  | 'stopped'
  /** The run fails, and its reason names the first failed module. */
  | 'failed'
  | 'succeeded';

export function decideRunResult(facts: RunResultFacts): RunResultOutcome {
  if (facts.wasStopped) return 'stopped';
  return facts.hasFault() ? 'failed' : 'succeeded';
}
