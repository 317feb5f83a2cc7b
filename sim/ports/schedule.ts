/** Simulated schedules. Cron fires at most once a minute, which is longer than most simulations. */
import { nextTime } from '../../src/core/schedule/cron.ts';
import type { Schedule } from '../../src/records/automation/trigger.ts';

/**
 * Returns a schedule that fires at every multiple of `periodMs`.
 * @param label Distinguishes schedules that have the same period.
 */
export function every(periodMs: number, label = ''): Schedule {
  return { cron: `every ${periodMs} ${label}`, timezone: 'UTC' };
}

/** Returns the period of a schedule made by `every`, or undefined for any other. */
export function periodOf([first]: readonly Schedule[]): number | undefined {
  return first?.cron.startsWith('every ') === true ? Number(first.cron.split(' ')[1]) : undefined;
}

export function simulatedNextTime(
  schedules: readonly Schedule[],
  after: number,
): number | undefined {
  const periodMs = periodOf(schedules);
  if (periodMs === undefined) return nextTime(schedules, after);
  return (Math.floor(after / periodMs) + 1) * periodMs;
}
