/**
 * Decides whether the note of a skipped module names its condition or a dependency. `skip-notes.ts`
 * gathers the facts and writes the note.
 */

export interface SkipFacts {
  /**
   * Where the module's condition comes from. It is `own` if it stands as the user wrote it. In a
   * reusable pipeline, it is `inherited` if the user wrote none, and `extended` if the user's `if`
   * was rewritten or combined with that of the pipeline.
   */
  readonly condition: 'none' | 'own' | 'inherited' | 'extended';
  /** Whether the condition can hold only if all dependencies have succeeded. */
  readonly requiresSuccess: boolean;
  /** Whether the status of some dependency is other than success. */
  readonly hasUnsuccessfulDependency: boolean;
  /** Whether every dependency was skipped. This scans the dependencies. */
  readonly areAllDependenciesSkipped: () => boolean;
}

export type SkipReason = 'condition' | 'dependency';

export function decideSkipReason(facts: SkipFacts): SkipReason {
  const { condition } = facts;
  if (condition === 'none') return 'dependency';
  if (!facts.hasUnsuccessfulDependency) return 'condition';
  // The condition may well be true, and only the `success()` that it implies false.
  if (facts.requiresSuccess) return 'dependency';
  // If a whole reusable pipeline was skipped, the module's own condition is not the cause.
  if (condition === 'inherited') return 'dependency';
  if (condition === 'extended' && facts.areAllDependenciesSkipped()) return 'dependency';
  return 'condition';
}
