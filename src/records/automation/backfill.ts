/** Declares the records of backfills. See src/features/triggers/DESIGN.md. */
import { AUDIT_TEXT_LENGTH_MAX } from '../access.ts';
import { NAME_LENGTH_MAX } from '../limits.ts';
import { choice, flag, list, struct, text, values, whole, type Infer } from '../shape.ts';
import {
  BACKFILL_PARALLEL_MAX,
  BACKFILL_TIMES_MAX,
  OCCASION_LENGTH_MAX,
  TIME_SERIES_MAX,
  TRIGGER_TIME_MAX,
} from './trigger-limits.ts';

/** A wall-clock time in Unix milliseconds. */
const time = whole(0, TRIGGER_TIME_MAX);
const name = text(NAME_LENGTH_MAX);
const round = whole(0, Number.MAX_SAFE_INTEGER);

/** `count` evenly spaced times. A single time has a `stepMs` of 0. */
const series = struct({ first: time, stepMs: time, count: whole(1, TRIGGER_TIME_MAX) });
export type Series = Infer<typeof series>;

/** Any two times form a series. */
const backfillTimes = list(series, BACKFILL_TIMES_MAX / 2);

/** A row of the table `triggerTimes`. */
export const triggerTimes = struct({
  /** The scheduled times that have started a run. */
  ran: list(series, TIME_SERIES_MAX),
  /** Other times from this one to `forgottenTo` may have run too. */
  forgottenFrom: time,
  /** It is 0 if nothing has been forgotten. */
  forgottenTo: time,
  /** The times for which a run or a rerun has succeeded. */
  succeeded: list(series, TIME_SERIES_MAX),
  /** The times for which one has failed or was cancelled, even if another has succeeded. */
  failed: list(series, TIME_SERIES_MAX),
  /** Successes up to this time may have been forgotten. */
  resultsAfter: time,
  /** The highest `round` among the trigger's backfills so far. */
  rounds: round,
});
export type TriggerTimes = Infer<typeof triggerTimes>;

/** What a user asks for. */
const backfillRequest = struct({
  from: time,
  to: time,
  /** The times to run, which the node that took the request has computed. */
  times: backfillTimes,
  /** The number of other scheduled times from `from` to `to`. */
  leftOut: whole(0, BACKFILL_TIMES_MAX),
  /** How many of those had failed. */
  leftOutFailed: whole(0, BACKFILL_TIMES_MAX),
  /** Whether to run the times that have failed, instead of those that have not run. */
  onlyFailed: flag,
  /** Whether to run the times of which the trigger does not know that. */
  includeUnknown: flag,
  parallel: whole(1, BACKFILL_PARALLEL_MAX),
  by: text(AUDIT_TEXT_LENGTH_MAX),
});
export type BackfillRequest = Infer<typeof backfillRequest>;

/** A row of the table `backfills`. */
export const backfillValue = struct({
  /** The name of the trigger. */
  name,
  /** The ID of the trigger. */
  row: name,
  request: backfillRequest,
  /** Numbers the trigger's backfills with `onlyFailed`, from 1. It is 0 for any other. */
  round,
  createdAt: time,
  /** The trigger's hold at that time (`triggerHolds`), or 0. A later one means a restore. */
  heldUntil: time,
  /** Every time up to this one has started a run or was skipped. */
  startedUpTo: time,
  /** The started times whose results have not been counted. */
  open: values(time, BACKFILL_TIMES_MAX),
  /** The times whose runs did not succeed. */
  failed: backfillTimes,
  /** The times that no longer needed a run in their turn. */
  skipped: backfillTimes,
  /** Why no further time starts. Of two causes, a merge keeps the later one in this list. */
  stopped: choice('no', 'unknown', 'unscheduled', 'restored', 'cancelled'),
  /** Why the run of the next time was refused, or ''. */
  problem: text(OCCASION_LENGTH_MAX),
});
export type Backfill = Infer<typeof backfillValue>;

/** The fields that the request and the log command `backfill` share. */
export const backfillFields = { name, row: name, id: name, request: backfillRequest } as const;
