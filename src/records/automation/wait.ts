/** Declares what a `wait` module waits for, and the answers that end such a wait. */
import { DELAY_MS_MAX, NAME_LENGTH_MAX } from '../limits.ts';
import { AUDIT_TEXT_LENGTH_MAX } from '../access.ts';
import {
  choice,
  flag,
  struct,
  text,
  textMap,
  values,
  whole,
  type Infer,
  trailing,
} from '../shape.ts';
import {
  ANSWER_VALUE_LENGTH_MAX,
  ANSWER_VALUES_MAX,
  APPROVERS_MAX,
  WAIT_MESSAGE_LENGTH_MAX,
} from './wait-limits.ts';

/** Matches the name of an event. It is safe in URLs and shell commands. */
export const EVENT_NAME = /^[A-Za-z0-9_][A-Za-z0-9_.-]{0,99}$/;

/** Matches the name of a token, or `USER@NODE` for the owner of a node. */
export const APPROVER_NAME = /^(?:[A-Za-z0-9][\w.-]{0,62}|[\w.-]{1,64}@[\w.-]{1,128})$/;

export const waitKinds = ['approval', 'event', 'duration'] as const;
export type WaitKind = (typeof waitKinds)[number];

export const wait = struct({
  kind: choice(...waitKinds),
  /** The name of the event, or '' for the other kinds. */
  event: text(NAME_LENGTH_MAX),
  /** The time to wait, or 0 for the other kinds. */
  durationMs: whole(0, DELAY_MS_MAX),
  /** The text that is shown while the module waits, or ''. */
  message: text(WAIT_MESSAGE_LENGTH_MAX),
  /** The only actors who may approve or reject. */
  approvers: trailing(values(text(AUDIT_TEXT_LENGTH_MAX, 1), APPROVERS_MAX)),
  /** Whether this is the `delay` of a job, which counts from its submission and which a rerun skips. */
  isDelay: trailing(flag),
  /**
   * When a delay ends by the cluster's wall clock, in ms since 1970. A job that was given a time
   * brings it, and the reducer derives it for any other. Without it, a delay follows log time.
   */
  dueAt: trailing(whole(1, Number.MAX_SAFE_INTEGER)),
});
export type Wait = Infer<typeof wait>;

/** The fields of an answer, which the client request and the log command share. */
export const answerFields = {
  verb: choice('approve', 'reject', 'signal'),
  /** The name of the module, or for `signal` the name of the event. */
  name: text(NAME_LENGTH_MAX),
  /** The values of an event, or the `comment` of an approval or a rejection. */
  values: textMap(text(ANSWER_VALUE_LENGTH_MAX), ANSWER_VALUES_MAX),
  /** The name of the actor who answered. */
  by: text(AUDIT_TEXT_LENGTH_MAX),
};

/** The token that an answer's `by` names. */
export const answeringToken = trailing(struct({ id: text(NAME_LENGTH_MAX), hasScope: flag }));

export type Answer = Infer<
  ReturnType<typeof struct<typeof answerFields & { token: typeof answeringToken }>>
>;
