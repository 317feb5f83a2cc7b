/**
 * Decides whether a new run sets the commit status for its ref. `statuses.ts` gathers the facts and
 * applies the outcome.
 */
import type { Build } from '../../../records/automation/repository.ts';

export interface NewRunFacts {
  readonly role: Build['role'];
  /** The role of the run that has set the status for this commit and ref so far. */
  readonly previousRole: Build['role'] | 'none';
  /** Whether the previous status has no run, or was for another base of the pull request. */
  readonly isPreviousVoid: boolean;
  /** Whether a restore has held the new run until now. */
  readonly wasHeld: boolean;
  /** Whether the new run was submitted before the previous one. */
  readonly isOlder: boolean;
  /** Whether the new run or a duplicate of it has set the status before. This computes a hash. */
  readonly hasReported: () => boolean;
}

export type NewRunOutcome =
  /** The run is the first one of its ref. */
  | 'add'
  /** The run takes the place of the previous one. */
  | 'replace'
  /** The previous run keeps its place. */
  | 'keepPrevious';

export function decideNewRun(facts: NewRunFacts): NewRunOutcome {
  const { role, previousRole } = facts;
  if (previousRole === 'none') return 'add';
  const hasRun = previousRole !== 'approval' && !facts.isPreviousVoid;
  if (role === 'approval' && hasRun) return 'keepPrevious';
  if (!facts.wasHeld) return 'replace';
  // A newer pipeline or a duplicate may have run while this run was held.
  if (previousRole === 'pipeline' && facts.isOlder) return 'keepPrevious';
  return facts.hasReported() ? 'keepPrevious' : 'replace';
}
