/** Declares what is recorded about triggers that do not do their work. See src/features/triggers/DESIGN.md. */
import { NAME_LENGTH_MAX, NOTIFICATION_TEXT_LENGTH_MAX } from '../limits.ts';
import { choice, flag, struct, text, whole, type Infer } from '../shape.ts';
import { TRIGGER_TIME_MAX } from './trigger-limits.ts';

/** The shortest `expect` of a trigger. @limit triggers */
export const EXPECT_MIN_MS = 60_000;
/** The longest `expect` of a trigger. @limit triggers */
export const EXPECT_MAX_MS = 400 * 86_400_000;
/** Consecutive deliveries with a bad signature that make a problem. Further ones are not recorded. */
export const REJECTIONS_MAX = 3;
/** The number of problems that the status lists. */
export const TRIGGER_PROBLEMS_LISTED_MAX = 10;

/** The kinds of problems, which docs/reference/trigger-problems.md explains. Only append to the list. */
export const problemCodes = [
  'missed',
  'blocked',
  'replaced',
  'unplaceable',
  'stuck',
  'watch-failed',
  'unwatched',
  'bad-signatures',
  'secret-unavailable',
  'overdue',
  'elsewhere',
  'poll-failed',
  'many-failures',
  'failures-full',
] as const;
export type ProblemCode = (typeof problemCodes)[number];

const time = whole(0, TRIGGER_TIME_MAX);
const name = text(NAME_LENGTH_MAX);
const code = choice(...problemCodes);
const message = text(NOTIFICATION_TEXT_LENGTH_MAX);

/** A problem as the leader sends it to a node without a log. */
export const listedProblem = struct({ trigger: name, code: name, message, since: time });

/** A row of the table `triggerAlerts`. It outlasts its problem, to limit how often one is notified. */
export const triggerAlert = struct({
  trigger: name,
  code,
  isOpen: flag,
  /** It is '' once the problem has ended, unless its notification is still put off. */
  message,
  /** When the leader first recorded the problem. */
  since: time,
  /** Identifies what was last notified, or is ''. */
  notified: name,
  notifiedAt: time,
  /** A digest of the receivers that were last notified. */
  audience: name,
});
export type TriggerAlert = Infer<typeof triggerAlert>;

/** The fields of the log command `triggerAlert`. An empty `message` ends the problem. */
export const triggerAlertFields = { name, row: name, code, message } as const;

/** A row of the table `triggerMarks`: how often something has happened, and when it last did. */
export const triggerMark = struct({ count: whole(0, REJECTIONS_MAX), at: time });
export type TriggerMark = Infer<typeof triggerMark>;

/** The fields of the request and the log command `triggerMark`. `row` is the trigger's ID. */
export const triggerMarkFields = {
  name,
  row: name,
  /** A user has dismissed the trigger's problems, or a delivery had a bad or a valid signature. */
  mark: choice('dismissed', 'rejected', 'verified'),
} as const;
