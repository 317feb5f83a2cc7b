/** Formats local times and module conditions for display. */
import { roughDuration } from '../../core/text/duration.ts';

const DAY_MS = 86_400_000;

/** Formats the local time of day as `14:32`, or as `14:32:05` with seconds. */
export function clock(at: string | number | null, hasSeconds = false): string {
  const date = new Date(at ?? NaN);
  return Number.isNaN(date.getTime()) ? '' : date.toTimeString().slice(0, hasSeconds ? 8 : 5);
}

/** Formats a local time as `14:32` today, `Wed 02:00` within six days, and `3 Mar 14:32` otherwise. */
export function when(at: string | number | null, now: number): string {
  const [date, today] = [new Date(at ?? NaN), new Date(now)];
  if (clock(at) === '' || date.toDateString() === today.toDateString()) return clock(at);
  const [weekday, month] = date.toDateString().split(' ');
  if (Math.abs(date.getTime() - now) < 6 * DAY_MS) return `${weekday} ${clock(at)}`;
  const isThisYear = date.getFullYear() === today.getFullYear();
  return `${date.getDate()} ${month} ${isThisYear ? clock(at) : date.getFullYear()}`;
}

/** Formats a past time as `12 s ago` or `3 h ago`. */
export function ago(at: string | null, now: number): string {
  const ms = now - Date.parse(at ?? '');
  if (Number.isNaN(ms)) return '';
  return ms < 5000 ? 'just now' : `${roughDuration(ms)} ago`;
}

/**
 * Formats a module's condition and failure policy, such as `if always() · allowed to fail`. Returns
 * '' if neither is set.
 */
export function termsText(
  terms: { readonly if?: string; readonly continueOnError?: boolean } = {},
): string {
  return [
    ...(terms.if === undefined ? [] : [`if ${terms.if}`]),
    ...(terms.continueOnError === true ? ['allowed to fail'] : []),
  ].join(' · ');
}

/** Formats a share in whole percent. It is `0%` or `100%` only if that is exact. */
export function percentText(part: number, whole: number): string {
  const percent = Math.round((100 * part) / whole);
  if (percent === 0 && part > 0) return '<1%';
  return percent === 100 && part < whole ? '>99%' : `${percent}%`;
}

/** Replaces the UTC times in a sentence of the node by local ones. */
export function withLocalTimes(text: string, now: number): string {
  return text.replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, (time) => when(time, now));
}

/**
 * Returns the browser's time zone, such as ` CET`, to follow a local time beside schedules. It is ''
 * if their zones show the same time.
 */
export function zoneSuffix(at: string, zones: readonly string[]): string {
  const date = new Date(at);
  const timeIn = (timeZone?: string): string =>
    new Intl.DateTimeFormat('en', { timeZone, timeStyle: 'short' }).format(date);
  if (zones.every((zone) => timeIn(zone) === timeIn())) return '';
  const parts = new Intl.DateTimeFormat(undefined, { timeZoneName: 'short' }).formatToParts(date);
  return ` ${parts.find(({ type }) => type === 'timeZoneName')?.value ?? 'local time'}`;
}
