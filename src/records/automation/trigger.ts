/** Declares the records of triggers. See src/features/triggers/DESIGN.md. */
import { AUDIT_TEXT_LENGTH_MAX } from '../access.ts';
import { ENTRIES_PER_RECORD_MAX, NAME_LENGTH_MAX, UNPLACEABLE_TEXT_LENGTH_MAX } from '../limits.ts';
import {
  added,
  choice,
  flag,
  list,
  optional,
  prose,
  struct,
  text,
  values,
  whole,
  type Infer,
  trailing,
} from '../shape.ts';
import { filesTrigger, seenFile } from './files.ts';
import { jobTypes } from './job.ts';
import { build, repositorySettings } from './repository.ts';
import {
  CATCH_UP_MAX_MS,
  CATCH_UP_MIN_MS,
  CRON_LENGTH_MAX,
  FETCHING_PER_TRIGGER_MAX,
  JOB_VERSIONS_MAX,
  KEEP_KEYS_MS_MAX,
  KEEP_KEYS_MS_MIN,
  OCCASION_LENGTH_MAX,
  PROJECT_MARKS_MAX,
  SCHEDULES_PER_TRIGGER_MAX,
  TRIGGER_HISTORY_MAX,
  TRIGGER_PATH_LENGTH_MAX,
  TRIGGER_SPEC_LENGTH_MAX,
  TRIGGER_TIME_MAX,
  UNMET_REQUIREMENTS_MAX,
  WITHDRAWALS_MAX,
  FIRED_SPEC_LENGTH_MAX,
} from './trigger-limits.ts';
import { EXPECT_MAX_MS, EXPECT_MIN_MS } from './trigger-problems.ts';
import { webhookSettings } from './webhook.ts';

/** A wall-clock time in Unix milliseconds. */
const time = whole(0, TRIGGER_TIME_MAX);
const name = text(NAME_LENGTH_MAX);
const who = text(AUDIT_TEXT_LENGTH_MAX);

export const triggerKind = choice('schedule', 'webhook', 'files', 'manual');
export type TriggerKind = Infer<typeof triggerKind>;

const schedule = struct({
  /** A cron expression with five fields. */
  cron: text(CRON_LENGTH_MAX, 1),
  /** An IANA time zone, such as `Europe/Berlin` or `UTC`. */
  timezone: text(CRON_LENGTH_MAX, 1),
});
export type Schedule = Infer<typeof schedule>;

/** Requirements that no node met when a trigger was added. */
const unmetRequirement = struct({
  /** Identifies the requirements (`pipeline/placement/unmet-requirements.ts`). */
  digest: name,
  /** What the closest node lacked. */
  lacks: text(UNPLACEABLE_TEXT_LENGTH_MAX, 1),
});
export type UnmetRequirement = Infer<typeof unmetRequirement>;

/** The compiled `on` key of a pipeline. */
export const triggerSettings = struct({
  schedule: list(schedule, SCHEDULES_PER_TRIGGER_MAX),
  /**
   * What happens if a run of the trigger has not finished when the next occasion comes. `default`
   * means `skip` for a scheduled time and `allow` for any other occasion.
   */
  overlap: choice('default', 'skip', 'queue', 'replace', 'allow'),
  /** How late the last missed time may still fire, or 0 for `CATCH_UP_DEFAULT_MS`. */
  catchUpMs: whole(CATCH_UP_MIN_MS, CATCH_UP_MAX_MS, 0),
  files: optional(filesTrigger),
  webhook: optional(webhookSettings),
  jobs: trailing(jobTypes),
  /** The longest time without a successful run, after which the trigger is overdue. */
  expectMs: trailing(whole(EXPECT_MIN_MS, EXPECT_MAX_MS)),
  /** Present if each run has the pipeline of a commit. The stored run is then only a stand-in. */
  repository: trailing(repositorySettings),
  /** Runs skip the modules that have these requirements (`--skip-unplaceable`). */
  unplaceable: trailing(list(unmetRequirement, UNMET_REQUIREMENTS_MAX)),
  /** How long the keys that callers give are remembered at least. */
  keepKeysMs: trailing(whole(KEEP_KEYS_MS_MIN, KEEP_KEYS_MS_MAX)),
});
export type TriggerSettings = Infer<typeof triggerSettings>;

/** Numbers the versions of a trigger. It is the count of its writes, which a merge never lowers. */
const edit = whole(0, Number.MAX_SAFE_INTEGER);

/** The last version of a trigger that was added with `--waiting`. */
const waitingVersion = struct({
  /** It serves the jobs that have the code of an earlier edit. A request has 0. */
  edit,
  /** Present once a version without the flag has replaced it. */
  replaced: optional(struct({ id: name, spec: text(TRIGGER_SPEC_LENGTH_MAX, 1), byAdmin: flag })),
});

/** A row of the table `triggers`. */
export const triggerValue = struct({
  on: triggerSettings,
  /** The compiled run (`core/cell/occasions/stored-run.ts`). */
  spec: text(TRIGGER_SPEC_LENGTH_MAX, 1),
  /** Who wrote this version. */
  by: who,
  /** The parameters that have no real value in `spec`, because each occasion supplies one. */
  placeholders: trailing(values(name, ENTRIES_PER_RECORD_MAX)),
  /** The name of the secret with which nodes fetch a remote `source`. */
  sourceSecret: trailing(name),
  /** The parameters whose values were given, not taken from defaults. By default, all were given. */
  given: trailing(values(name, ENTRIES_PER_RECORD_MAX)),
  /** The path of the pipeline file on its author's host. It is only shown. */
  path: trailing(text(TRIGGER_PATH_LENGTH_MAX)),
  /** Set if an admin wrote this version. Only such a version can use limited secrets. */
  byAdmin: trailing(flag),
  /** The reducer completes it, and passes it on to later versions (`core/cell/job-code`). */
  waiting: trailing(waitingVersion),
  /** What identifies the project of the pipeline file (`features/triggers/cli/project.ts`). */
  project: added(11, values(name, PROJECT_MARKS_MAX)),
});
export type TriggerValue = Infer<typeof triggerValue>;

/** Counts the unfinished jobs of a trigger that have other code than its current version. */
export interface OlderJobs {
  /** The jobs that get the current code when they are next assigned. */
  readonly updated: number;
  /** Those of them that are executing, and so get it only for a retry or a later task. */
  readonly executing: number;
  /** The jobs that keep older code. */
  readonly kept: number;
}

/** A row of the table `triggerPauses`. */
export const triggerPause = struct({ reason: text(OCCASION_LENGTH_MAX), by: who });

/**
 * Why an occasion started no run.
 * - `overlap`: an earlier run of the trigger had not finished.
 * - `late`: the time was missed, and is outside the catch-up window or not the last missed one.
 * - `paused`: the trigger was paused.
 * - `elsewhere`: this side of a partition left the time to the other side.
 * - `duplicate`: an equal trigger with the same name fired instead.
 * - `full`: the trigger had `LIVE_RUNS_PER_TRIGGER_MAX` unfinished runs.
 * - `refused`: the cluster refused the run, for example because of one of its limits.
 * - `fetching`: a node was fetching the source files, and has reported nothing since.
 * - `failed`: a node could not prepare the run.
 * - `ignored`: a commit of a followed repository was filtered out or superseded.
 */
export const skipReasons = [
  'overlap',
  'late',
  'paused',
  'elsewhere',
  'duplicate',
  'full',
  'refused',
  'fetching',
  'failed',
  'ignored',
] as const;
export type SkipReason = (typeof skipReasons)[number];

const commit = text(64);

/** The ref that a delivery reports as pushed. Either `branch` or `tag` is ''. */
export const pushedRef = struct({
  branch: name,
  tag: name,
  commit,
  /** The name of the repository, such as `team/app`, unless the trigger's `source` decides it. */
  repository: trailing(name),
  /** The number of a pull request. `branch` and `tag` are then ''. */
  pullRequest: trailing(whole(1, Number.MAX_SAFE_INTEGER)),
});
export type PushedRef = Infer<typeof pushedRef>;

/** What a run or an occasion works on. A text that does not apply is ''. */
export const subject = struct({
  /** The path of a file, relative to the watched directory. */
  file: text(OCCASION_LENGTH_MAX),
  ...pushedRef.fields,
});
export type Subject = Infer<typeof subject>;

/** How a run of a trigger can end, from worst to best. A newer run has cancelled a `replaced` one. */
export const runResults = ['replaced', 'cancelled', 'failed', 'succeeded'] as const;
export type RunResult = (typeof runResults)[number];

const ending = struct({
  result: choice(...runResults),
  /** How often a merge has made the result worse. The account with more corrections is newer. */
  corrections: whole(0, Number.MAX_SAFE_INTEGER),
});

/** An entry in the history of a trigger. */
const occasion = struct({
  kind: triggerKind,
  /** Identifies the occasion among those of its kind. */
  id: text(OCCASION_LENGTH_MAX),
  /** The nominal time. */
  time,
  /** Earlier than `time` if the entry stands for all scheduled times from `since` to `time`. */
  since: time,
  outcome: choice('fired', ...skipReasons),
  /** The ID of the new run, or with `overlap` that of the unfinished one. Otherwise it is ''. */
  run: name,
  /** The message of a refusal, or ''. */
  detail: text(OCCASION_LENGTH_MAX),
  /** Present once the run has finished. */
  ending: trailing(ending),
  /** Present for a delivery and a rerun. The ID of a file's occasion has its path. */
  subject: trailing(subject),
  /** The ID of the run that this one reruns or resumes. The kind of such an entry is `manual`. */
  rerunOf: trailing(name),
  /** Set if a backfill asked for the run. */
  backfill: trailing(flag),
});
export type Occasion = Infer<typeof occasion>;

/** A row of the table `triggerProgress`. */
export const triggerProgress = struct({
  /** No scheduled time up to this one is still due. */
  firedUpTo: time,
  /** The latest occasions, newest first. */
  history: list(occasion, 2 * TRIGGER_HISTORY_MAX + FETCHING_PER_TRIGGER_MAX),
  /** When a run of the trigger last succeeded. */
  succeededAt: trailing(time),
});
export type TriggerProgress = Infer<typeof triggerProgress>;

/** A period in which a trigger was not meant to fire. It includes `until`, but not `after`. */
const withdrawal = struct({
  /**
   * An `edit` of the schedule withdraws nothing by itself. The leader checks the runs that it covers,
   * and adds each time that the schedule lacks as `unscheduled`.
   */
  cause: choice('pause', 'removal', 'edit', 'unscheduled'),
  /** Identifies the period among those with its cause. */
  id: name,
  after: time,
  until: time,
});
export type Withdrawal = Infer<typeof withdrawal>;

/** A row of the table `triggerWithdrawals`. */
export const triggerWithdrawals = struct({ periods: list(withdrawal, WITHDRAWALS_MAX) });

/** A row of the table `triggerHolds`. */
export const triggerHold = struct({
  /** The trigger may have fired up to this time without the cluster remembering it. */
  until: time,
  cause: choice('restore', 'recovery'),
  /** Set if modules that say nothing about their effects are held too. */
  includesUnmarked: added(11, flag),
});
export type TriggerHold = Infer<typeof triggerHold>;

/** The modification time and the change time of the file that an occasion stands for. */
export const fileTimes = struct({ modified: time, changed: time });
export type FileTimes = Infer<typeof fileTimes>;

/** The trigger that started a run. A rerun and a resumed run inherit it. */
export const runTrigger = struct({
  name,
  kind: triggerKind,
  /** The scheduled time, or for other kinds the time when the leader received the occasion. */
  time,
  /** Whether the run waits for earlier runs of its trigger (`overlap: queue`). */
  queued: flag,
  /** Set if a backfill started the run, which then does not count for `overlap`. */
  backfill: trailing(flag),
});

/** The versions of its trigger from which a job has its code. */
const jobCode = struct({
  /** The edit of the last one. */
  edit,
  /** Oldest first. Each applies to the executions from its fence on, which is 0 before any update. */
  versions: list(struct({ id: name, fence: whole(0, Number.MAX_SAFE_INTEGER) }), JOB_VERSIONS_MAX),
});

/** The occasion that a run belongs to. Only the reducer sets it. */
export const runOccasion = struct({
  /** The ID of the trigger. */
  trigger: name,
  /** The ID of the occasion. It is '' for a rerun whose occasion is not known. */
  id: text(OCCASION_LENGTH_MAX),
  subject,
  /** Tells separate work of one trigger apart (`src/core/cell/occasions/subject.ts`). */
  work: name,
  /** Whether the run waits for earlier runs of its trigger. It overrides `queued` of the trigger. */
  queued: flag,
  /** The ID of the run that this one reruns or resumes, or '' if none is known. */
  rerunOf: name,
  /** The version of the trigger, if the run is trusted with its secrets (`core/cell/secrets/trust.ts`). */
  trustedVersion: trailing(name),
  /** Present if the trigger follows a repository. */
  build: trailing(build),
  /** Present if the run is a job with the code of its trigger. */
  code: trailing(jobCode),
});
export type RunOccasion = Infer<typeof runOccasion>;

/** The fields that the request and the log command `trigger` share. */
export const triggerWriteFields = {
  action: choice('put', 'pause', 'resume', 'remove'),
  name,
  /** The ID of the trigger. With `put`, '' stands for the only trigger of this name, or a new one. */
  row: name,
  /** The encoded `triggerValue` for `put`, the encoded `triggerPause` for `pause`, or ''. */
  value: text(TRIGGER_SPEC_LENGTH_MAX + 16 * 1024),
} as const;

/**
 * The ID of the version that a `put` must replace, or '' if no trigger may have the name. Without
 * it, a `put` replaces any version.
 */
export const expectedVersion = trailing(name);

/** Why a node has no run to start for an occasion, or none yet. */
const withheld = struct({
  reason: choice('fetching', 'failed'),
  detail: prose(OCCASION_LENGTH_MAX),
});
export type Withheld = Infer<typeof withheld>;

/** The fields that the request and the log command `fire` share. */
export const fireFields = {
  name,
  /** The ID of the trigger. */
  row: name,
  /** The ID of the version that the sender acted on. */
  version: name,
  kind: triggerKind,
  /** Identifies the occasion among those of its kind. For a schedule, it is the time in decimal. */
  occasion: text(OCCASION_LENGTH_MAX, 1),
  /** The run to start instead of the stored one, or ''. */
  spec: text(FIRED_SPEC_LENGTH_MAX),
  /** The file that the occasion stands for, which the trigger then counts as seen. */
  file: optional(seenFile),
  /** If it is set, the occasion is only recorded. */
  withheld: optional(withheld),
} as const;

/** The run that the leader has compiled from a version of a trigger, or why there is none. */
export const compiledRun = struct({
  version: fireFields.version,
  spec: fireFields.spec,
  withheld: fireFields.withheld,
});

/** The scheduled times that were missed before the one that a `fire` command is for. */
export const missedTimes = struct({ first: time, last: time });
