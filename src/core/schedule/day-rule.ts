/**
 * Finds the expressions that fire on other days than in Debian's cron. If both day fields are
 * restricted, a day must match either of them. Cron requires both instead if one begins with `*`,
 * even where a step follows. A `+` before the day of week requires both in every version of Skein.
 */
import { CronPattern } from 'croner';
import type { Schedule } from '../../records/automation/trigger.ts';

const MONTH_LENGTHS = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];

/** Returns one sentence for each expression that fires on more days than in cron. */
export function dayRuleWarnings(schedules: readonly Schedule[]): string[] {
  return [...new Set(schedules.map(({ cron }) => cron.trim()))].flatMap((cron) => {
    const [minute, hour, day = '', month, weekday = ''] = cron.split(/\s+/);
    const hasStep = day.startsWith('*/') || weekday.startsWith('*/');
    if (!hasStep || !differsByRule(cron)) return [];
    const withDays = (ofMonth: string, ofWeek: string): string =>
      `\`${[minute, hour, ofMonth, month, ofWeek].join(' ')}\``;
    const both = withDays(day, `+${weekday}`);
    const either = withDays(day.replace(/^\*/, '1-31'), weekday.replace(/^\*/, '0-6'));
    return `\`${cron}\` fires on the days that match either day field, but cron requires both. Write ${both} for cron's days, or ${either} to keep these days without this warning.`;
  });
}

/** Whether some date matches only one of the day fields, and fires because of that. */
function differsByRule(cron: string): boolean {
  const pattern = new CronPattern(cron, 'UTC', { mode: '5-part', sloppyRanges: true });
  const { starDOM, starDOW, useAndLogic, day, month, dayOfWeek } = pattern;
  if (starDOM || starDOW || useAndLogic) return false;
  // Every date falls on every day of the week in some year.
  const hasAllDates = MONTH_LENGTHS.every(
    (length, at) => month[at] === 0 || day.slice(0, length).every(Boolean),
  );
  return !(hasAllDates && dayOfWeek.slice(0, 7).every(Boolean));
}
