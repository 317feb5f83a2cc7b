/** Declares notifications and their receivers. */
import { AUDIT_TEXT_LENGTH_MAX } from '../access.ts';
import { ADDRESS_LENGTH_MAX, NAME_LENGTH_MAX, NOTIFICATION_TEXT_LENGTH_MAX } from '../limits.ts';
import {
  choice,
  flag,
  list,
  optional,
  struct,
  text,
  values,
  whole,
  type Infer,
  trailing,
} from '../shape.ts';
import { subject } from './trigger.ts';

/** The events of a run. A pipeline may subscribe to these. */
export const runEventNames = ['failure', 'success', 'recovery', 'approval', 'unplaceable'] as const;
/** The events of the cluster. Only receivers of the cluster may subscribe to these. */
export const clusterEventNames = ['offline', 'stalled', 'disk-full'] as const;
export const eventNames = [...runEventNames, ...clusterEventNames] as const;
export type EventName = (typeof eventNames)[number];

export const notifyFormats = ['json', 'ntfy', 'slack', 'email'] as const;
export type NotifyFormat = (typeof notifyFormats)[number];

const name = text(NAME_LENGTH_MAX);
const detail = text(NOTIFICATION_TEXT_LENGTH_MAX);
const count = whole(0, Number.MAX_SAFE_INTEGER);
const format = choice(...notifyFormats);

/** Matches `${{ secrets.NAME }}` in the address of a receiver that a pipeline lists. */
export const SECRET_REFERENCE = /\$\{\{\s*secrets\.(\w+)\s*\}\}/g;

/** A receiver that a pipeline lists under `notify`. */
export const runReceiver = struct({
  /** The address. The leader replaces each `${{ secrets.NAME }}` in it just before sending. */
  url: text(ADDRESS_LENGTH_MAX, 1),
  format,
  on: values(choice(...runEventNames), runEventNames.length),
});
export type RunReceiver = Infer<typeof runReceiver>;

/** A row of the table `receivers`. */
export const receiverValue = struct({
  /** The address, encrypted with the cluster key. */
  sealed: text(10 * ADDRESS_LENGTH_MAX, 1),
  /** The part of the address that is safe to show. */
  display: name,
  format,
  on: values(choice(...eventNames), eventNames.length),
  /** Restricts the events of runs to the pipeline with this name. It is '' for all pipelines. */
  pipeline: name,
  by: text(AUDIT_TEXT_LENGTH_MAX),
});

/** Why an occasion has no result: a skip reason, or `replaced` if its runs are replaced each time. */
const unstartedCause = choice('refused', 'failed', 'late', 'overlap', 'full', 'replaced');
export type UnstartedCause = Infer<typeof unstartedCause>;

/** Failures that the summary of a burst names. It counts the others. */
export const SUMMARY_NAMES_MAX = 20;

const summarisedFailure = struct({
  /** The kind and ID of the occasion, such as `webhook 42`. */
  occasion: detail,
  /** Names the work and its fate for people. */
  label: name,
});
export type SummarisedFailure = Infer<typeof summarisedFailure>;

/** The failures of a burst that were not reported separately. */
const summary = struct({
  count,
  /** When the burst began, in wall-clock ms. */
  since: count,
  /** The first of them. */
  named: list(summarisedFailure, SUMMARY_NAMES_MAX),
});

/** What happened. A text that does not apply is ''. */
export const occurrence = struct({
  /**
   * `replaced` means that a newer run replaced a run that was waiting behind an approval, and goes
   * to the subscribers of `approval`. `test` is sent on request. `state-differs`
   * goes to the subscribers of `stalled`, so that it reaches receivers that were added earlier.
   */
  event: choice(...eventNames, 'replaced', 'test', 'state-differs'),
  /** When it happened, in wall-clock ms. */
  at: count,
  run: optional(
    struct({
      id: name,
      shortId: name,
      pipeline: name,
      /** The name of the trigger that started the run. */
      trigger: name,
      startedBy: name,
      /** A summary of the parameters, such as `env=prod, version=3`. */
      params: detail,
      /** The time since the run was submitted. */
      durationMs: count,
    }),
  ),
  /** The module that failed, waits for an approval, or cannot be placed. */
  module: detail,
  /** The step that failed. */
  step: detail,
  /** The node that ran the module, is offline, has a full disk or a differing state, or reports the stall. */
  node: name,
  /** Why the run failed, the question of an approval, or the details of any other event. */
  reason: detail,
  /** The error of the failed module. */
  error: optional(struct({ code: name, message: detail })),
  /** The last lines of the failed module's log. */
  lastLines: detail,
  /** For `failure` and `recovery`, the number of consecutive failures. Otherwise 0. */
  failures: count,
  /** For `replaced`, the ID of the run that holds the concurrency group. */
  holder: name,
  /** Takes the place of `run` in the `failure` of a trigger that could not start its run. */
  unstarted: optional(
    struct({
      trigger: name,
      triggerId: name,
      pipeline: name,
      /** The kind and ID of the occasion, such as `webhook 42`. */
      occasion: detail,
      cause: trailing(unstartedCause),
      /** The times of the first and the last occasion that the notification stands for. */
      since: trailing(count),
      time: trailing(count),
    }),
  ),
  /** What the run or the occasion works on. */
  subject: trailing(subject),
  /** The number of the trigger's failures within an hour, once they are too many to report each. */
  burst: trailing(count),
  /** Set if the `failure` reports a problem of the trigger in `unstarted`. It is the problem's code. */
  problem: trailing(name),
  /** Set if the `failure` closes a burst of the trigger in `unstarted`. */
  summary: trailing(summary),
});
export type Occurrence = Infer<typeof occurrence>;

const addressee = {
  /** Identifies the receiver: the ID of its row, or a digest of `listed`. */
  receiver: name,
  /** The receiver's name in the table `receivers`, or '' if the pipeline lists it. */
  name,
  listed: optional(runReceiver),
} as const;

/** A row of the table `outbox`: a notification that is owed to one receiver. */
export const owedValue = struct({ ...addressee, occurrence });
export type Owed = Infer<typeof owedValue>;

/** A row of the table `burstSummaries`: what one receiver is sent at the end of a burst. */
export const burstSummaryValue = struct({ ...addressee, pipeline: name, trigger: name, summary });

/** A row of the table `streaks`: the latest runs of a pipeline or trigger have failed. */
export const streakValue = struct({
  failures: count,
  /** When a failure was last reported, in wall-clock ms. */
  reportedAt: count,
  /** The time of the latest occasion that failed. The success of an earlier one is no recovery. */
  time: trailing(count),
  /** The commit of the failure that was last reported. */
  commit: trailing(name),
});

/** A row of the table `undelivered`: the latest delivery to a receiver did not succeed. */
export const undeliveredValue = struct({
  /** The receiver's name, or '' if a pipeline lists it. */
  name,
  /** The pipeline that lists the receiver, or ''. */
  pipeline: name,
  display: name,
  error: detail,
  /** Whether the leader has given up on the latest notification. */
  isFinal: flag,
  /** The number of notifications that were given up. */
  failed: count,
  /** The number of notifications that were dropped because the outbox was full. */
  dropped: count,
  /** The name of the trigger, if the receiver is the forge that gets its commit statuses. */
  trigger: trailing(name),
});

/** The number of delivery problems that the leader sends to a node without a log. */
export const PROBLEMS_SENT_MAX = 10;

/** A row of `undelivered` as clients see it (`DeliveryProblem` in `runtime/api/notifications.ts`). */
export const deliveryProblem = struct({
  receiver: name,
  pipeline: name,
  address: name,
  state: choice('retrying', 'failed'),
  error: detail,
  since: count,
  failed: count,
  dropped: count,
  trigger: trailing(name),
});
