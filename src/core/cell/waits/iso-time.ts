/** Formats times without `Date`, which pure code may not use. */

const DAY_SECONDS = 86_400;

function isLeapYear(year: number): boolean {
  return year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0);
}

/** Formats a time since 1970, in ms, as ISO 8601 in UTC with whole seconds. */
export function isoTime(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  let day = Math.floor(seconds / DAY_SECONDS);
  let year = 1970;
  for (; day >= (isLeapYear(year) ? 366 : 365); year++) day -= isLeapYear(year) ? 366 : 365;
  const lengths = [31, isLeapYear(year) ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
  let month = 0;
  for (; day >= lengths[month]!; month++) day -= lengths[month]!;
  const two = (value: number): string => String(Math.floor(value)).padStart(2, '0');
  const time = [(seconds % DAY_SECONDS) / 3600, (seconds % 3600) / 60, seconds % 60];
  return `${year}-${two(month + 1)}-${two(day + 1)}T${time.map(two).join(':')}Z`;
}
