/** Formats durations. Each function is one style, and takes milliseconds. */

/** Formats a configured or planned duration: `250 ms`, `2.5 s`, `1 h 30 min`. */
export function formatDuration(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  if (ms < 60_000) return `${Number((ms / 1000).toFixed(2))} s`;
  const { days, hours, minutes, seconds } = split(ms);
  const parts = [`${days} d`, `${hours % 24} h`, `${minutes} min`, `${seconds} s`];
  const nonZero = parts.filter((part) => /^[1-9]/.test(part));
  return nonZero.slice(0, 2).join(' ');
}

/** Formats a measured duration: `850ms`, `4.2s`, `3m 05s`, `3d 4h`. */
export function shortDuration(ms: number): string {
  if (ms < 999.5) return `${Math.max(0, Math.round(ms))}ms`;
  if (ms < 9950) return `${Number((ms / 1000).toFixed(1))}s`;
  const { days, hours } = split(ms);
  return days === 0 ? wholeDuration(ms, ' ') : `${days}d ${hours % 24}h`;
}

/** Formats a duration without fractions of a second: `8s`, `4m10s`, `26h05m`. */
export function wholeDuration(ms: number, separator = ''): string {
  const { hours, minutes, seconds } = split(ms);
  if (hours > 0) return `${hours}h${separator}${twoDigits(minutes)}m`;
  return minutes > 0 ? `${minutes}m${separator}${twoDigits(seconds)}s` : `${seconds}s`;
}

/** Formats a duration as `00:00:08`. The hours may have more than two digits. */
export function clockDuration(ms: number): string {
  const { hours, minutes, seconds } = split(ms);
  return [hours, minutes, seconds].map(twoDigits).join(':');
}

/** Formats a duration to the nearest whole unit: `40 s`, `18 min`, `11 h`, `3 d`. */
export function roughDuration(ms: number): string {
  if (ms < 59_500) return `${Math.max(0, Math.round(ms / 1000))} s`;
  if (ms < 3_570_000) return `${Math.round(ms / 60_000)} min`;
  return ms < 172_800_000 ? `${Math.round(ms / 3_600_000)} h` : `${Math.round(ms / 86_400_000)} d`;
}

/** Formats an estimate that is usually a matter of seconds: `0 s`, `0.4 s`, `12 s`, `25 min`. */
export function secondsText(ms: number): string {
  const seconds = ms / 1000;
  if (seconds >= 120) return `${Math.round(seconds / 60)} min`;
  return seconds >= 9.95 || seconds === 0 ? `${Math.round(seconds)} s` : `${seconds.toFixed(1)} s`;
}

/** Formats an elapsed time for a sentence, rounded down: `14 s`, `3 min`, `2 h`, `5 d`. */
export function formatSpan(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 172_800) return `${Math.floor(seconds / 3600)} h`;
  return `${Math.floor(seconds / 86_400)} d`;
}

/** Formats an elapsed time for a table, rounded down: `14s`, `3m`, `2h`, `5d`. */
export function shortSpan(ms: number): string {
  return formatSpan(ms).replace('min', 'm').replace(' ', '');
}

/** Rounds to whole seconds. The hours include those of the days. */
function split(ms: number): Record<'days' | 'hours' | 'minutes' | 'seconds', number> {
  const total = Math.max(0, Math.round(ms / 1000));
  const hours = Math.floor(total / 3600);
  const minutes = Math.floor(total / 60) % 60;
  return { days: Math.floor(hours / 24), hours, minutes, seconds: total % 60 };
}

function twoDigits(value: number): string {
  return String(value).padStart(2, '0');
}
