/** Limits on triggers. Most affect how the log is applied, so changing one requires a new level. */

/** Trigger names in a cluster. @limit triggers */
export const TRIGGERS_MAX = 2000;
/** Cron expressions in the `schedule` of one trigger. @limit triggers */
export const SCHEDULES_PER_TRIGGER_MAX = 20;
/** Characters in a cron expression or a time zone. @limit triggers */
export const CRON_LENGTH_MAX = 200;
/** Characters in the compiled run of a trigger, without its files. @limit triggers */
export const TRIGGER_SPEC_LENGTH_MAX = 64 * 1024;

/** A job records this many of the versions of its trigger whose code it has had. */
export const JOB_VERSIONS_MAX = 16;
/** Characters in a run that is compiled for one occasion, including the rows of its tables. @limit triggers */
export const FIRED_SPEC_LENGTH_MAX = 1024 * 1024;
/** Time for listing the shares and fetching the `source` of a scheduled run. @limit triggers */
export const COMPILE_MS_MAX = 3_600_000;
/** Time for which a trigger retries a run that it cannot compile, as when a share is down. @limit triggers */
export const COMPILE_RETRY_MS_MAX = 5 * 60_000;
/** Unfinished runs of one trigger, apart from manual ones that may overlap. @limit triggers */
export const LIVE_RUNS_PER_TRIGGER_MAX = 100;
/** Unfinished runs in the cluster at which a trigger refuses manual runs that it cannot store as jobs, so that schedules can still start. @limit jobs */
export const JOB_BACKLOG_MAX = 9000;
/** Waiting jobs of deployed tasks that are stored besides those runs. @limit jobs */
export const BACKLOG_JOBS_MAX = 1_000_000;
/** Total size of the inputs and keys of those jobs. @limit jobs */
export const BACKLOG_BYTES_MAX = 320 * 1024 * 1024;
/** Waiting jobs that a task may still have when those limits are reached, until they are exceeded by a tenth. @limit jobs */
export const BACKLOG_RESERVE_JOBS = 10_000;
/** Failed jobs that wait for a repair. A task refuses jobs once it has twice as many as would still fit. @limit jobs */
export const FAILED_JOBS_MAX = 75_000;
/** Total size of those jobs, with their inputs, errors and log tails. It is shared in the same way. @limit jobs */
export const FAILED_JOBS_BYTES_MAX = 300 * 1024 * 1024;
/** Keys that all triggers remember together. Those that expire first then go early, and those of an explicit `keep-keys` last. @limit jobs */
export const KEPT_KEYS_MAX = 1_000_000;
export const KEEP_KEYS_DEFAULT_MS = 7 * 86_400_000;
export const KEEP_KEYS_MS_MIN = 60_000;
export const KEEP_KEYS_MS_MAX = 400 * 86_400_000;
/** Runs of one trigger that are held after a restore. Beyond it, files wait. @limit triggers */
export const HELD_RUNS_PER_TRIGGER_MAX = 1000;
/** Runs, and separately skipped occasions, in the history of a trigger. @limit triggers */
export const TRIGGER_HISTORY_MAX = 25;
/** Deliveries of one trigger whose source files are being fetched. */
export const FETCHING_PER_TRIGGER_MAX = 100;
/** Time after which a delivery that is still being fetched is reported as failed. @limit triggers */
export const FETCHING_MS_MAX = 15 * 60_000;
/** A schedule is blocked once this many times in a row were skipped or replaced. */
export const BLOCKED_AFTER_TIMES = 3;
/** A schedule is also blocked if no run has finished for this long. One night is not enough. */
export const BLOCKED_AFTER_MS = 36 * 3_600_000;
/** Pushes often replace each other, so it takes this many in a row to block a trigger. */
export const BLOCKED_AFTER_REPLACEMENTS = 10;
/** Failures of one trigger that are reported separately in an hour. */
export const BURST_REPORTS_MAX = 10;
export const BURST_MS = 3_600_000;
/** The shortest `catch-up` window. A takeover between two nodes must fit into it. @limit triggers */
export const CATCH_UP_MIN_MS = 60_000;
/** The longest `catch-up` window. @limit triggers */
export const CATCH_UP_MAX_MS = 366 * 86_400_000;
export const CATCH_UP_DEFAULT_MS = 3_600_000;
/** The length up to which a trigger records the path of its pipeline file. */
export const TRIGGER_PATH_LENGTH_MAX = 1024;
/** The maximum length of an occasion's ID, and of the explanation for a skipped one. */
export const OCCASION_LENGTH_MAX = 200;
/** The latest time that a trigger may record, in Unix milliseconds: the end of the year 9999. */
export const TRIGGER_TIME_MAX = 253_402_300_799_999;
/** Scenarios and job types in a trigger's `on.jobs`. @limit triggers */
export const JOB_TYPES_MAX = 64;
/** Length of the `parameters` of a job, as JSON. @limit http */
export const JOB_PARAMETERS_LENGTH_MAX = 16 * 1024;
/** Scheduled times in the period of one backfill. @limit triggers */
export const BACKFILL_TIMES_MAX = 10_000;
/** The highest `--parallel` of a backfill. @limit triggers */
export const BACKFILL_PARALLEL_MAX = 100;
/** Backfills in a cluster. A new one replaces the oldest finished one. @limit triggers */
export const BACKFILLS_MAX = 100;
/** Series of evenly spaced times that a trigger remembers as run, succeeded or failed. */
export const TIME_SERIES_MAX = 256;
/** The number of pauses and other withdrawn periods that a trigger remembers for merges. */
export const WITHDRAWALS_MAX = 128;
/** Different requirements for which a trigger can skip modules. */
export const UNMET_REQUIREMENTS_MAX = 64;
/** The marks that identify the project of a trigger. */
export const PROJECT_MARKS_MAX = 8;
