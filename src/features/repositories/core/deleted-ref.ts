/**
 * Decides what a report without a commit means. Usually its ref was deleted, or its pull request
 * was closed. `settle.ts` gathers the facts and applies the outcome.
 */

export interface DeletionFacts {
  /** What the server says about the ref. */
  readonly onServer: 'exists' | 'deleted' | 'unknown';
  /** Whether a commit is recorded for the ref. */
  readonly isRecorded: boolean;
  readonly isPullRequest: boolean;
}

export type DeletionOutcome =
  /** The ref is recorded as deleted, and its approval runs are cancelled. */
  | 'delete'
  /** There is no record to change, but the ref's approval runs are cancelled. */
  | 'cancelApprovals'
  /** The history records that the server could not be reached. */
  | 'recordFailure'
  /** Nothing changes. */
  | 'ignore';

export function decideDeletion(facts: DeletionFacts): DeletionOutcome {
  if (facts.onServer === 'exists') return 'ignore';
  if (facts.isRecorded) return 'delete';
  // The delivery may have left out the commit of a new ref.
  if (facts.onServer === 'unknown' && !facts.isPullRequest) return 'recordFailure';
  return 'cancelApprovals';
}
