/** Parses calendar days in the local time zone. */

/** The first and the last millisecond of a day, in Unix time. */
export interface Day {
  readonly start: number;
  readonly end: number;
}

const DAYS_FROM_TODAY: ReadonlyMap<string, number> = new Map([
  ['yesterday', -1],
  ['today', 0],
]);

/**
 * Parses a word such as `yesterday`, or a date such as 2026-03-01.
 * @returns A function that maps the current time to that day, or undefined if there is no such day.
 */
export function parseDay(text: string): ((now: number) => Day) | undefined {
  const offset = DAYS_FROM_TODAY.get(text.trim().toLowerCase());
  if (offset !== undefined) return (now) => dayAfter(new Date(now), offset);
  if (!/^\d{4}-\d\d-\d\d$/.test(text)) return undefined;
  const date = new Date(`${text}T00:00`);
  // JavaScript moves a date such as 30 February into March.
  const exists = date.getDate() === Number(text.slice(-2));
  return exists ? () => dayAfter(date, 0) : undefined;
}

/** Counts on the calendar, because a day has 23 or 25 hours when the clocks change. */
function dayAfter(date: Date, days: number): Day {
  const midnight = (offset: number): number => new Date(date).setHours(24 * offset, 0, 0, 0);
  return { start: midnight(days), end: midnight(days + 1) - 1 };
}
