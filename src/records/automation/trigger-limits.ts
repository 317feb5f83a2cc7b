/** Limits on triggers. Most affect how the log is applied, so changing one requires a new level. */

/** Trigger names in a cluster. @limit triggers */
export const TRIGGERS_MAX = 2000;
/** Cron expressions in the `schedule` of one trigger. @limit triggers */
export const SCHEDULES_PER_TRIGGER_MAX = 20;
/** Characters in a cron expression or a time zone. @limit triggers */
export const CRON_LENGTH_MAX = 200;
/** Characters in the compiled run of a trigger, without its files. @limit triggers */
export const TRIGGER_SPEC_LENGTH_MAX = 64 * 1024;
/** Unfinished runs of one trigger. @limit triggers */
export const LIVE_RUNS_PER_TRIGGER_MAX = 100;
/** Runs of one trigger that are held after a restore. Beyond it, files wait. @limit triggers */
export const HELD_RUNS_PER_TRIGGER_MAX = 1000;
/** Runs, and separately skipped occasions, in the history of a trigger. @limit triggers */
export const TRIGGER_HISTORY_MAX = 25;
/** The shortest `catch-up` window. A takeover between two nodes must fit into it. @limit triggers */
export const CATCH_UP_MIN_MS = 60_000;
/** The longest `catch-up` window. @limit triggers */
export const CATCH_UP_MAX_MS = 366 * 86_400_000;
export const CATCH_UP_DEFAULT_MS = 3_600_000;
/** The maximum length of an occasion's ID, and of the explanation for a skipped one. */
export const OCCASION_LENGTH_MAX = 200;
/** The latest time that a trigger may record, in Unix milliseconds: the end of the year 9999. */
export const TRIGGER_TIME_MAX = 253_402_300_799_999;
/** Scenarios and job types in a trigger's `on.jobs`. @limit triggers */
export const JOB_TYPES_MAX = 64;
/** Length of the `parameters` of a job, as JSON. @limit http */
export const JOB_PARAMETERS_LENGTH_MAX = 16 * 1024;
/** The number of pauses and other withdrawn periods that a trigger remembers for merges. */
export const WITHDRAWALS_MAX = 128;
