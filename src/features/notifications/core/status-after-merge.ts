/**
 * Decides which of two statuses for the same commit and ref is kept when cells merge. `statuses.ts`
 * gathers the facts and applies the outcome.
 */

export type Winner = 'first' | 'second';
/** Which status is ahead in one respect. */
export type Lead = Winner | 'tie';

export interface MergeFacts {
  /** Whether both are about the same run, or about duplicates. */
  readonly isSameRequest: boolean;
  /** Whose state is later in `statusStates`. */
  readonly byState: Lead;
  /** Whose run has replaced the other's. It is a tie if neither has, or if each has. */
  readonly bySuccession: Lead;
  /** Whose run got further: a pipeline is ahead of a problem, and a problem of an approval. */
  readonly byRole: Lead;
  /** Whose run was submitted later, by the clock of its own cell. */
  readonly byClock: Lead;
}

export function decideMerge(facts: MergeFacts): Winner {
  if (facts.isSameRequest) return facts.byState === 'tie' ? 'first' : facts.byState;
  if (facts.bySuccession !== 'tie') return facts.bySuccession;
  // A side of a partition that could not fetch a commit must not outrank the side that ran it.
  if (facts.byRole !== 'tie') return facts.byRole;
  // Clocks decide only between runs that did not know of each other.
  return facts.byClock === 'tie' ? 'first' : facts.byClock;
}
