/** Formats times for tables in which a bare time of day would be ambiguous. */
import { when } from './format.ts';

/** Like `when`, but names today too. */
export function dayAndTime(at: string | null, now: number): string {
  const isToday = new Date(at ?? NaN).toDateString() === new Date(now).toDateString();
  return `${isToday ? 'Today ' : ''}${when(at, now)}`;
}
