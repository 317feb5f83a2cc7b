/**
 * The level of this release. It rises with every release that sends or stores something new. Two
 * releases can share a cluster, because no node or log receives anything above its level. See
 * src/protocol/DESIGN.md.
 *
 * 11: Version 0.8.0.
 */
export const LEVEL = 11;

/**
 * The level of the previous release, 0.7.0. A node refuses peers below it, and only `src/upgrade`
 * reads what was stored below it.
 */
export const LEVEL_MIN = 10;

/** The level of each feature that the previous release lacks. */
export const featureLevels = {
  /** A node accepts a run with `invocation.shareResults.continued`. */
  continuedResults: 11,
  /** New runs have `omitsFailedItems`. */
  omittedFailedItems: 11,
  /** The reducer gives a module with `fixed-path` only to a node that provides it. */
  requiredFixedPath: 11,
  /** A takeover and a restore hold the unmarked modules of triggers and jobs. */
  triggeredWorkRunsOnce: 11,
  /** Failed jobs have `isFailedJob`, and keep their specs until they are repaired. */
  retainedFailures: 11,
  /** A delivery gets a run during a pause, and a failed one if it cannot be prepared. */
  keptDeliveries: 11,
  /** By default, the jobs of a task do not make it skip a scheduled time. */
  schedulesBesideJobs: 11,
  /** Triggers keep keys without `keep-keys`, and `cancelJobs` keeps those of stored jobs. */
  keysKeptByDefault: 11,
  /** `cancelJobs` leaves a job that is claimed ahead, which may have started, and replies with a count. */
  queuedJobsSpared: 11,
  /** The command `cancelRuns` exists, and a `rerun` can have `keepsDueTime`. */
  selectedRuns: 11,
  /** The summaries of the history have `pipelineDigest`. */
  pipelineDigests: 11,
  /** A repair has `continuedKeys`, and the table `startedJobs` is written. */
  continuedRepairs: 11,
  /** `fail-fast` lets the effectful modules and items that have started finish. */
  startedEffectsFinish: 11,
  /** A task's new code is accepted although its unfinished jobs require another platform. */
  deployedToOtherPlatform: 11,
  /** A job that starts another with its own `unique` value passes that value on. */
  uniqueSuccessors: 11,
  /** A task that throws `RetryLater` uses no attempt, and the command `demote` exists. */
  postponedTasks: 11,
  /** The modules of a fork require a node that isolates them, unless the trigger has `trustsForks`. */
  isolatedForks: 11,
  /** A queue holds up to QUEUED_PER_SLOT_MAX claims, and members get them without a specification. */
  deepQueues: 11,
  /** One entry accepts a batch of jobs, so a run's number can exceed the index of its entry. */
  jobBatches: 11,
  /** The stored specs of finished runs are evicted many at a time. */
  specsEvictedTogether: 11,
  /** A merge source sends its terms before its stored jobs, and a fork voids what was seen of its cell. */
  provisionalTerms: 11,
  /** An imported run or job takes its ID from another that has it as an alias, also from a stored one. */
  reclaimedAliases: 11,
  /** A failed run in which no effectful module or item has started lets its duplicate continue. */
  onlyStartedEffects: 11,
  /** A merge keeps the inputs of a running or finished effect, not those of one that waits to run again. */
  waitingEffectsYield: 11,
} satisfies Record<string, number>;

type Feature = keyof typeof featureLevels;

/** Whether a cell or a node at this level has a feature. */
export function supports(level: number, feature: Feature): boolean {
  return level >= featureLevels[feature];
}
