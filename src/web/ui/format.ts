/** Formats durations, sizes, counts and states for display. */

const DAY_MS = 86_400_000;

/** Formats a duration with at most two units, such as `850ms`, `4.2s`, `3m 05s` or `3d 4h`. */
export function duration(ms: number): string {
  if (ms < 999.5) return `${Math.max(0, Math.round(ms))}ms`;
  if (ms < 9950) return `${(ms / 1000).toFixed(1).replace('.0', '')}s`;
  const seconds = Math.round(ms / 1000);
  const [minutes, hours] = [Math.floor(seconds / 60), Math.floor(seconds / 3600)];
  if (minutes === 0) return `${seconds}s`;
  if (hours === 0) return `${minutes}m ${padded(seconds % 60)}s`;
  if (hours < 24) return `${hours}h ${padded(minutes % 60)}m`;
  return `${Math.floor(hours / 24)}d ${hours % 24}h`;
}

/** Formats an approximate duration with one unit, such as `40 s`, `18 min`, `11 h` or `3 d`. */
export function roughly(ms: number): string {
  if (ms < 59_500) return `${Math.max(0, Math.round(ms / 1000))} s`;
  if (ms < 3_570_000) return `${Math.round(ms / 60_000)} min`;
  return ms < 2 * DAY_MS ? `${Math.round(ms / 3_600_000)} h` : `${Math.round(ms / DAY_MS)} d`;
}

function padded(count: number): string {
  return String(count).padStart(2, '0');
}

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
  return ms < 5000 ? 'just now' : `${roughly(ms)} ago`;
}

export function bytes(count: number): string {
  const units = ['B', 'KB', 'MB', 'GB', 'TB'];
  const power = Math.min(
    units.length - 1,
    Math.max(0, Math.floor(Math.log10(Math.max(1, count)) / 3)),
  );
  const amount = count / 1000 ** power;
  return `${power === 0 || amount >= 100 ? Math.round(amount) : amount.toFixed(1)} ${units[power]}`;
}

/**
 * Formats a number as `1,234,567`. The browser's locale formatting is avoided because its first
 * call takes about 100 ms.
 */
export function grouped(count: number): string {
  return String(count).replaceAll(/\B(?=(?:\d{3})+$)/g, ',');
}

export function amount(count: number, one: string, many = `${one}s`): string {
  return `${grouped(count)} ${count === 1 ? one : many}`;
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
