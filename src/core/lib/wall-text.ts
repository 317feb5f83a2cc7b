/** Formats wall-clock times as `2026-01-31 09:05:00 UTC` using only arithmetic. */
const DAY_MS = 86_400_000;
const DAYS_PER_ERA = 146_097;
/**
 * Days from 0000-03-01 to 1970-01-01. Years start in March in this calculation, so that a leap day
 * is the last day of its year.
 */
const DAYS_TO_1970 = 719_468;

/**
 * Formats a time as `2026-01-31 09:05:00 UTC`.
 * @param ms Non-negative milliseconds since 1970.
 */
export function wallText(ms: number): string {
  const days = Math.floor(ms / DAY_MS) + DAYS_TO_1970;
  const era = Math.floor(days / DAYS_PER_ERA);
  const dayOfEra = days - era * DAYS_PER_ERA;
  const leapDays =
    Math.floor(dayOfEra / 1460) - Math.floor(dayOfEra / 36_524) + Math.floor(dayOfEra / 146_096);
  const yearOfEra = Math.floor((dayOfEra - leapDays) / 365);
  const dayOfYear =
    dayOfEra - (365 * yearOfEra + Math.floor(yearOfEra / 4) - Math.floor(yearOfEra / 100));
  const monthFromMarch = Math.floor((5 * dayOfYear + 2) / 153);
  const day = dayOfYear - Math.floor((153 * monthFromMarch + 2) / 5) + 1;
  const month = monthFromMarch < 10 ? monthFromMarch + 3 : monthFromMarch - 9;
  const year = yearOfEra + 400 * era + (month <= 2 ? 1 : 0);
  const seconds = Math.floor((ms % DAY_MS) / 1000);
  const time = [seconds / 3600, (seconds / 60) % 60, seconds % 60].map(two).join(':');
  return `${String(year).padStart(4, '0')}-${two(month)}-${two(day)} ${time} UTC`;
}

function two(value: number): string {
  return String(Math.floor(value)).padStart(2, '0');
}
