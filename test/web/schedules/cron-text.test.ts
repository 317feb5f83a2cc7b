import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cronText } from '../../../src/web/schedules/cron-text.ts';

test('a cron expression is described in words only if a short phrase can express it exactly', () => {
  const cases = {
    '* * * * *': 'Every minute',
    '*/15 * * * *': 'Every 15 minutes',
    '0 * * * *': 'Every hour',
    '5 */6 * * *': 'Every 6 hours at :05',
    '0 2 * * *': 'Daily at 02:00',
    '30 3 * * 1-5': 'Weekdays at 03:30',
    '0 8 * * 7': 'Sundays at 08:00',
    '0 8 * * TUE': 'Tuesdays at 08:00',
    '0 0 1 * *': 'Monthly on day 1 at 00:00',
    '@daily': 'Daily at 00:00',
    '@weekly': 'Sundays at 00:00',
    '*/7 * * * *': undefined,
    '* 3 * * *': undefined,
    '0 * * * 1': undefined,
    '0 0 1 * 1': undefined,
    '0 0 1 1 *': undefined,
    '0 8,20 * * *': undefined,
  };
  for (const [cron, text] of Object.entries(cases)) assert.equal(cronText(cron), text, cron);
});
