/**
 * Decides whether a run that is cancelled or failed early runs its clean-up modules. `stop-run.ts`
 * gathers the facts and applies the outcome.
 */

export interface CleanUpFacts {
  /** Whether the run has `RunConditions`. Only such a run can have clean-up modules. */
  readonly hasConditions: boolean;
  /** Whether the caller allows a clean-up. For a cancel, the run must also have had its turn. */
  readonly isAllowed: boolean;
  /** Whether this is a cancel of a run that is already cleaning up after a cancel. */
  readonly isSecondCancel: boolean;
}

export type CleanUpOutcome =
  /** The run has no clean-up. Its modules are cancelled, and it ends now. */
  | 'none'
  /** The clean-up starts or continues, and the run ends after it. */
  | 'run'
  /** The run ends now, without its clean-up. */
  | 'skip'
  /** The run ends now, and the notes of its modules say that it was cancelled again. */
  | 'interrupt';

export function decideCleanUp(facts: CleanUpFacts): CleanUpOutcome {
  if (!facts.hasConditions) return 'none';
  if (!facts.isAllowed) return 'skip';
  return facts.isSecondCancel ? 'interrupt' : 'run';
}
