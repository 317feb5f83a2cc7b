/**
 * Counts consecutive failures, to decide which of them are reported and which success is a recovery.
 * Failures are counted for each receiver, so that a new one is notified of a trigger that is failing.
 */
import type { SummarisedFailure } from '../../../records/automation/notifications.ts';
import {
  BURST_MS,
  BURST_REPORTS_MAX,
  TRIGGER_TIME_MAX,
} from '../../../records/automation/trigger-limits.ts';
import { tables } from '../../../records/tables.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import { isFired } from '../../../core/cell/state/trigger-runs.ts';
import type { ValueOf } from '../../../core/cell/tables/values.ts';
import { isTrusted } from '../../triggers/core/occasions/progress.ts';
import { unknownWork, workOf } from '../../../core/cell/occasions/subject.ts';
import type { Details } from './occurrences.ts';
import type { Receiver } from './receivers.ts';
import { erase, read, write } from './rows.ts';
import { addToSummary } from './summaries.ts';

/**
 * How long further failures of the same work go unreported after one was reported. It is shorter
 * than a day, so that a nightly run reports every failure.
 */
const REPEATED_FAILURE_QUIET_MS = 12 * 3_600_000;

/**
 * Each kind of fault has its own streak, so that one does not hide another. A `displaced` run was
 * replaced by a run for other work.
 */
const faults = ['failed', 'late', 'blocked', 'displaced'] as const;
export type Fault = (typeof faults)[number];

/** What consecutive failures have in common. A text that does not apply is ''. */
export interface Streak {
  readonly pipeline: string;
  readonly trigger: string;
  readonly branch: string;
  /** See `occasions/subject.ts`. */
  readonly work: string;
  readonly fault: Fault;
}

export interface Failure extends SummarisedFailure {
  /** The commit that failed, or ''. Another commit is no repeat, but can recover its branch. */
  readonly commit: string;
  /** The time of the trigger's occasion, or 0. */
  readonly time: number;
  /** Whether a trigger acted by itself. A person who starts a run wants its result. */
  readonly isAutomatic: boolean;
  /** Whether it is other work than the last failure of its streak, such as a file with new content. */
  readonly isNew?: boolean;
  /** Whether the run had failed before, in this cell or in one that has merged. */
  readonly isCounted?: boolean;
}

export function streakOf({ spec }: RunRecord): Streak {
  const streak = {
    pipeline: spec.name,
    trigger: spec.trigger?.name ?? '',
    fault: 'failed',
  } as const;
  const { subject, work } = workOf(spec);
  return { ...streak, branch: subject.branch, work };
}

/** A streak of failed runs without `work` has a shorter key, which stored streaks use. */
function keyOf(state: CellState, streak: Streak, { receiver }: Receiver): string {
  const { pipeline, trigger, branch, fault } = streak;
  const work = mutant(state.hooks, 'separate-work-suppressed') ? '' : streak.work;
  const more = work === '' && fault === 'failed' ? [] : [work, fault];
  return new Hasher().text(JSON.stringify([pipeline, trigger, branch, receiver, ...more])).hex();
}

/**
 * Counts a failure.
 * @returns What its notification says of the streak, or undefined if it is not reported.
 */
export function extendStreak(
  state: CellState,
  streak: Streak,
  receiver: Receiver,
  failure: Failure,
): Details | undefined {
  const { time, commit, isAutomatic, isNew = false, isCounted = false } = failure;
  const key = keyOf(state, streak, receiver);
  const before = read(state, 'streaks', key);
  const failures = before === undefined ? 1 : before.failures + Number(!isCounted);
  const isNewCommit =
    commit !== '' && commit !== before?.commit && !mutant(state.hooks, 'new-commit-suppressed');
  const isRepeat =
    before !== undefined &&
    isAutomatic &&
    (!(isNew || isNewCommit) || mutant(state.hooks, 'separate-work-suppressed')) &&
    Math.abs(state.now - before.reportedAt) < REPEATED_FAILURE_QUIET_MS;
  const burst = isAutomatic && !isRepeat ? extendBurst(state, streak, receiver, failure) : 0;
  const isQuiet = isRepeat || !isReported(burst);
  // A failure that was not reported separately has no recovery, which bounds the recoveries after a burst.
  if (isQuiet && before === undefined) return undefined;
  const reported = isQuiet ? before!.commit : commit;
  store(state, key, {
    failures,
    reportedAt: isQuiet ? before!.reportedAt : state.now,
    time: Math.max(time, timeOf(state, before, time)),
    ...(reported && { commit: reported }),
  });
  return isQuiet ? undefined : { failures, ...(burst > BURST_REPORTS_MAX && { burst }) };
}

/**
 * Counts a failure of the current period, and leaves it to the summary if there are too many.
 * @returns The number of the trigger's failures in that period.
 */
function extendBurst(
  state: CellState,
  { pipeline, trigger }: Streak,
  to: Receiver,
  failure: Failure,
): number {
  const key = new Hasher().text(JSON.stringify([pipeline, trigger, to.receiver])).hex();
  const before = read(state, 'streaks', key);
  const isOpen = before !== undefined && Math.abs(state.now - before.reportedAt) < BURST_MS;
  const { failures, reportedAt } = isOpen ? before : { failures: 0, reportedAt: state.now };
  store(state, key, { failures: failures + 1, reportedAt });
  if (!isReported(failures + 1))
    addToSummary(state, to, { pipeline, trigger, since: reportedAt }, failure);
  return failures + 1;
}

/** After the first few failures of a burst, the next one announces it, and each power of ten its size. */
function isReported(burst: number): boolean {
  return burst <= BURST_REPORTS_MAX + 1 || /^10+$/.test(String(burst));
}

function store(state: CellState, key: string, value: ValueOf<'streaks'>): void {
  write(state, 'streaks', key, value);
  const { rows } = state.tables.streaks;
  if (rows.size > tables.streaks.keysMax) erase(state, 'streaks', rows.keys().next().value!);
}

/** Returns the time of a streak's latest occasion, unless a wrong clock has put it into the future. */
function timeOf(state: CellState, value: ValueOf<'streaks'> | undefined, wall: number): number {
  const time = value?.time ?? 0;
  return isTrusted(time, Math.max(wall, state.now)) ? time : 0;
}

/**
 * Ends the streaks of the work that a run has succeeded at.
 * @returns The number of failures among them, or undefined if there was no streak.
 */
export function endStreaks(
  state: CellState,
  run: RunRecord,
  receiver: Receiver,
): number | undefined {
  if (state.tables.streaks.rows.size === 0) return undefined;
  const { trigger } = run.spec;
  // A slow run says nothing about later occasions, and neither does the rerun of an earlier push.
  const isDated = trigger !== undefined && (isFired(run) || trigger.kind === 'webhook');
  const time = isDated ? trigger.time : TRIGGER_TIME_MAX;
  let failures: number | undefined;
  for (const streak of streaksOf(run)) {
    const key = keyOf(state, streak, receiver);
    const value = read(state, 'streaks', key);
    if (value === undefined || timeOf(state, value, time) > time) continue;
    failures = (failures ?? 0) + (streak.fault === 'failed' ? value.failures : 0);
    erase(state, 'streaks', key);
  }
  return failures;
}

function streaksOf(run: RunRecord): Streak[] {
  const own = streakOf(run);
  if (own.trigger === '') return [own];
  const { occasion } = run.spec;
  const works = occasion ? [own, { ...own, branch: '', work: unknownWork(occasion.id) }] : [own];
  return works.flatMap((work) => faults.map((fault) => ({ ...work, fault })));
}
