/** Describes common cron expressions in English. */

const DAYS = ['Sunday', 'Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday'];
const ALIASES = new Map([
  ['@hourly', '0 * * * *'],
  ['@daily', '0 0 * * *'],
  ['@weekly', '0 0 * * 0'],
  ['@monthly', '0 0 1 * *'],
]);

/** Returns a phrase such as "Weekdays at 03:30", or undefined if the expression has none. */
export function cronText(cron: string): string | undefined {
  const fields = ALIASES.get(cron.trim().toLowerCase()) ?? cron.trim();
  const [minute = '', hour = '', day, month, weekday = ''] = fields.split(/\s+/);
  if (month !== '*') return undefined;
  if (!isNumber(minute) || !isNumber(hour))
    return day === '*' && weekday === '*' ? intervalText(minute, hour) : undefined;
  const at = `at ${hour.padStart(2, '0')}:${minute.padStart(2, '0')}`;
  if (day !== '*')
    return isNumber(day) && weekday === '*' ? `Monthly on day ${day} ${at}` : undefined;
  const days = daysText(weekday.toLowerCase());
  return days && `${days} ${at}`;
}

function intervalText(minute: string, hour: string): string | undefined {
  if (!isNumber(minute)) return hour === '*' ? every(minute, 60, 'minute') : undefined;
  const hours = every(hour, 24, 'hour');
  return hours && (Number(minute) === 0 ? hours : `${hours} at :${minute.padStart(2, '0')}`);
}

function every(field: string, period: number, unit: string): string | undefined {
  const step = field === '*' ? 1 : Number(/^\*\/(\d+)$/.exec(field)?.[1]);
  // A step that does not divide the period leaves a shorter gap at its end.
  if (period % step !== 0) return undefined;
  return step === 1 ? `Every ${unit}` : `Every ${step} ${unit}s`;
}

function daysText(field: string): string | undefined {
  if (field === '*') return 'Daily';
  if (field === '1-5' || field === 'mon-fri') return 'Weekdays';
  const name = isNumber(field)
    ? DAYS[Number(field) % 7]
    : DAYS.find((each) => each.slice(0, 3).toLowerCase() === field);
  return name && `${name}s`;
}

function isNumber(field = ''): boolean {
  return /^\d+$/.test(field);
}
