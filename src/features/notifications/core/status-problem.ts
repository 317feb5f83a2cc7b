/**
 * Decides when a trigger is shown as unable to deliver its commit statuses, and when that ends.
 * `statuses.ts` gathers the facts once it has recorded an attempt, and applies the outcome.
 */

export interface DeliveryProblemFacts {
  /** Whether the trigger still exists and sends statuses. */
  readonly sendsStatuses: boolean;
  readonly isDelivered: boolean;
  /** Whether the status was delivered earlier, so that the attempt only checked it. */
  readonly isCheck: boolean;
  /** The trigger's recorded problem, which is `final` if a status was given up. This decodes a row. */
  readonly recorded: () => 'none' | 'temporary' | 'final';
  /** Whether the trigger still owes any status. This scans all statuses. */
  readonly owesMore: () => boolean;
}

export type DeliveryProblemOutcome =
  /** The failure is added to the trigger's problem. */
  | 'record'
  /** The problem has ended. */
  | 'clear'
  /** Nothing changes. */
  | 'keep';

export function decideDeliveryProblem(facts: DeliveryProblemFacts): DeliveryProblemOutcome {
  // Nothing could end the problem of a removed trigger.
  if (!facts.sendsStatuses) return 'keep';
  if (!facts.isDelivered) return 'record';
  const recorded = facts.recorded();
  if (recorded === 'none') return 'keep';
  // The check of an old status says nothing about a newer one that was refused.
  if (recorded === 'final' && facts.isCheck) return 'keep';
  return facts.owesMore() ? 'keep' : 'clear';
}
