/** Decides which scheduled time of a trigger is due. */
import type { TriggerProgress } from '../../../records/automation/trigger.ts';
import { isTrusted } from './occasions/progress.ts';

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
  const noted = isYielding
    ? history.find(({ kind, time }) => kind === 'schedule' && isTrusted(time, wall))?.time
    : undefined;
  return isTrusted(firedUpTo, wall) ? Math.max(firedUpTo, noted ?? 0) : noted;
}

export interface Due {
  /** The last time that has come. */
  readonly time: number;
  /** The times before it, which were missed. */
  readonly missed?: { readonly first: number; readonly last: number };
}

/** Returns the first scheduled time after the given one, if there is any. */
type Next = (after: number) => number | undefined;

/** @param first The first open time, which is not after `wall`. */
export function dueAt(next: Next, first: number, wall: number): Due {
  const time = lastTime(next, first, wall);
  if (time === first) return { time };
  return { time, missed: { first, last: lastTime(next, first, time - 1) } };
}

const MINUTE_MS = 60_000;

/** A time that daylight saving skips fires at most this much later. */
const SHIFT_MAX_MS = 120 * MINUTE_MS;

/** Whether a schedule has a time. A shifted time is found only from before the shift. */
export function isScheduled(next: Next, time: number): boolean {
  if (next(time - 1) === time) return true;
  let at = time - SHIFT_MAX_MS - 1;
  while (at < time) at = next(at) ?? Infinity;
  return at === time;
}

/** Yields the scheduled times from `from` to `to`, including both. */
export function* timesBetween(next: Next, from: number, to: number): Generator<number, undefined> {
  for (let at = next(from - SHIFT_MAX_MS - 1); at !== undefined && at <= to; at = next(at))
    if (at >= from) yield at;
}

/** Returns the last time from `first` to `until`. It bisects, so years take about 25 steps. */
function lastTime(next: Next, first: number, until: number): number {
  let [last, end, from] = [first, until, first];
  for (;;) {
    const time = next(from) ?? Infinity;
    if (time <= end) last = time;
    else if (from === last) return last;
    else end = from;
    from = end - last <= MINUTE_MS ? last : last + Math.floor((end - last) / 2);
  }
}
