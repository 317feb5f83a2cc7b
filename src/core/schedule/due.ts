/** Decides which scheduled time of a trigger is due. */
import type { Schedule, TriggerProgress } from '../../records/automation/trigger.ts';
import { isTrusted } from '../cell/triggers/progress.ts';
import { lastTime } from './cron.ts';

/**
 * Returns the time after which scheduled times are still open.
 * @param isYielding Whether the cell leaves schedules to another one. It then notes each time once.
 * @returns undefined if the progress was made by a clock that was far ahead.
 */
export function openAfter(
  { firedUpTo, history }: TriggerProgress,
  isYielding: boolean,
  wall: number,
): number | undefined {
  const noted = history.find(({ kind, time }) => kind === 'schedule' && isTrusted(time, wall));
  if (!isTrusted(firedUpTo, wall)) return undefined;
  return Math.max(firedUpTo, isYielding ? (noted?.time ?? 0) : 0);
}

export interface Due {
  /** The last time that has come. */
  readonly time: number;
  /** The times before it, which were missed. */
  readonly missed?: { readonly first: number; readonly last: number };
}

/** @param first The first open time, which is not after `wall`. */
export function dueAt(schedules: readonly Schedule[], first: number, wall: number): Due {
  const time = lastTime(schedules, first, wall);
  if (time === first) return { time };
  return { time, missed: { first, last: lastTime(schedules, first, time - 1) } };
}
