/**
 * Decides whether a commit status is retried, checked later or given up after an attempt to send
 * it. `statuses.ts` gathers the facts and applies the outcome.
 */

export interface AttemptFacts {
  /** Whether the row is unchanged since the attempt began. */
  readonly isCurrent: boolean;
  /** Whether the status was delivered earlier, so that the attempt only checked it. */
  readonly isCheck: boolean;
  readonly result: 'delivered' | 'retrying' | 'failed';
}

export type AttemptOutcome =
  /** The delivery or the check is done. The next check follows, if there is one. */
  | 'completeRound'
  /** The status is still owed, and the attempt counts as a failure. */
  | 'retry'
  /** The status is neither sent nor checked again. */
  | 'giveUp'
  /** The attempt is not recorded. */
  | 'ignore';

export function decideAttempt({ isCurrent, isCheck, result }: AttemptFacts): AttemptOutcome {
  if (!isCurrent) return 'ignore';
  if (result === 'delivered') return 'completeRound';
  if (result === 'failed') return 'giveUp';
  // If the status was delivered, only its check has to wait.
  return isCheck ? 'ignore' : 'retry';
}
