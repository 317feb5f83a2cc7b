/** The settings that decide how long finished runs are retained, and the rows about kept runs. */
import { KEEP_LAST_MAX, MAX_RUNS_MAX, RUN_AGE_MAX_MS, RUN_AGE_MIN_MS } from './limits.ts';
import { choice, struct, text, whole, type Infer, trailing } from './shape.ts';

/** The only key in the `retention` table. */
export const RETENTION_KEY = 'runs';

/** Maximum length of the reason for keeping a run, in characters. */
export const KEEP_REASON_LENGTH_MAX = 240;

/** The retention of a cluster or a pipeline. An absent field is inherited. */
export const retentionSettings = struct({
  /** How long a run is retained after it has finished. */
  ageMs: trailing(whole(RUN_AGE_MIN_MS, RUN_AGE_MAX_MS)),
  /** How many of the newest runs are retained with their logs, however old they are. */
  keepLast: trailing(whole(0, KEEP_LAST_MAX)),
  /** How many runs of one trigger or pipeline are retained at most, or 0 for no limit. */
  maxRuns: trailing(whole(0, MAX_RUNS_MAX)),
  /** How long a cached result is retained after its last use, with its artifacts and its run. */
  cacheAgeMs: trailing(whole(RUN_AGE_MIN_MS, RUN_AGE_MAX_MS)),
});
export type RetentionSettings = Infer<typeof retentionSettings>;

/** The bounds on the finished runs in the replicated state. */
export const stateLimits = ['runs', 'modules', 'bytes'] as const;
export type StateLimit = (typeof stateLimits)[number];

/** A row of the table `retentionOverrides`: the last time that a bound removed a run early. */
export const retentionOverride = struct({
  limit: choice(...stateLimits),
  at: whole(0, Number.MAX_SAFE_INTEGER),
});

/** A row of the table `expiredResults`: the last time that cached results of a module expired. */
export const resultExpiry = struct({
  /** When the run that used the results last finished, in log time. */
  usedAt: whole(0, Number.MAX_SAFE_INTEGER),
  expiredAt: whole(0, Number.MAX_SAFE_INTEGER),
  /** How long the results could stay unused. They expired sooner if their run was removed. */
  cacheAgeMs: whole(RUN_AGE_MIN_MS, RUN_AGE_MAX_MS),
});
export type ResultExpiry = Infer<typeof resultExpiry>;

export const keptRunValue = struct({ reason: text(KEEP_REASON_LENGTH_MAX) });
