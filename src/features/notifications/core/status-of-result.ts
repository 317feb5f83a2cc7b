/**
 * Decides how the result of a run and its duplicates changes their commit status. `statuses.ts`
 * gathers the facts and applies the outcome.
 */
import { isPending, type StatusState } from '../../../records/automation/commit-status.ts';
import type { RunResult } from '../../../records/automation/trigger.ts';

export interface ResultFacts {
  /** The state of the status so far. No result changes that of a skipped commit. */
  readonly current: Exclude<StatusState, 'skipped'>;
  /** Whether the runs only ask if a fork's commit may run. */
  readonly isApproval: boolean;
  /** The best result of the runs. It is `none` if all of them were cancelled as duplicates. */
  readonly result: RunResult | 'unfinished' | 'none';
}

export type ResultOutcome =
  /** The status shows the result. */
  | 'showResult'
  /** The status shows that the commit is approved. It stays pending until the pipeline has run. */
  | 'showApproved'
  /** The status returns to waiting for an approval. */
  | 'waitAgain'
  /** The status does not change. */
  | 'keep';

export function decideResult({ current, isApproval, result }: ResultFacts): ResultOutcome {
  if (result === 'none') return 'keep';
  // The other side of a partition may still be asking, for any length of time.
  if (result === 'unfinished') return isApproval && !isPending(current) ? 'waitAgain' : 'keep';
  if (result === 'succeeded' && isApproval) return current === 'approved' ? 'keep' : 'showApproved';
  return result === current ? 'keep' : 'showResult';
}
