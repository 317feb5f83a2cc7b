/**
 * Working hours (`--hours`). They are compared with the time that a local clock shows, so they need
 * no timer and follow daylight saving time.
 */
import type { Hours } from '../../../records/automation/elastic.ts';

const FORMATS_KEPT_MAX = 100;
const formats = new Map<string, Intl.DateTimeFormat | undefined>();

function formatOf(timeZone: string): Intl.DateTimeFormat | undefined {
  if (formats.has(timeZone)) return formats.get(timeZone);
  if (formats.size >= FORMATS_KEPT_MAX) formats.clear();
  try {
    const options = { timeZone, hourCycle: 'h23', hour: '2-digit', minute: '2-digit' } as const;
    formats.set(timeZone, new Intl.DateTimeFormat('en-US', options));
  } catch {
    formats.set(timeZone, undefined);
  }
  return formats.get(timeZone);
}

/**
 * Whether a time, in Unix milliseconds, is within the hours. It is false if the time zone is
 * unknown, as that of another node may be.
 */
export function isWithin({ from, to, timezone }: Hours, wall: number): boolean {
  const shown = formatOf(timezone)?.format(wall);
  if (shown === undefined) return false;
  const minute = Number(shown.slice(0, 2)) * 60 + Number(shown.slice(-2));
  return from < to ? minute >= from && minute < to : minute >= from || minute < to;
}

/** Formats hours as in `19:00-07:00 Europe/Berlin`. */
export function hoursText({ from, to, timezone }: Hours): string {
  const time = (minute: number): string =>
    [Math.floor(minute / 60), minute % 60].map((part) => String(part).padStart(2, '0')).join(':');
  return `${time(from)}-${time(to)} ${timezone}`;
}
