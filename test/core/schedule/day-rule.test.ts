import assert from 'node:assert/strict';
import test from 'node:test';
import { cronProblem, nextTimes, withShortNames } from '../../../src/core/schedule/cron.ts';
import { dayRuleWarnings } from '../../../src/core/schedule/day-rule.ts';

/** The days of January 2027 on which Debian's cron 3.0pl1-162 ran each line, under libfaketime. */
const CRON_DAYS = {
  '0 4 1-7 * */7': '3',
  '0 4 */2 * 1': '11 25',
  '0 4 */10 * */2': '21 31',
  '0 4 */1 * 5': '1 8 15 22 29',
  '0 4 13 * */1': '13',
  '0 4 */3 * *': '1 4 7 10 13 16 19 22 25 28 31',
  '0 4 * * */3': '2 3 6 9 10 13 16 17 20 23 24 27 30 31',
  '0 4 1-31/2 * 1': '1 3 4 5 7 9 11 13 15 17 18 19 21 23 25 27 29 31',
  '0 4 1-7 * 0-6/7': '1 2 3 4 5 6 7 10 17 24 31',
  '0 4 2,*/10 * 1': '1 2 4 11 18 21 25 31',
  '0 4 */10,2 * 1-5': '1 11 21',
  '0 4 *,2 * 1': '4 11 18 25',
  '0 4 */1 * 0-7':
    '1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31',
  '0 4 1,15 * 5': '1 8 15 22 29',
};

function daysOf(cron: string): string {
  return nextTimes([{ cron, timezone: 'UTC' }], Date.UTC(2027, 0), 31)
    .filter((time) => time < Date.UTC(2027, 1))
    .map((time) => new Date(time).getUTCDate())
    .join(' ');
}

function warningsOf(cron: string): string[] {
  return dayRuleWarnings([{ cron, timezone: 'UTC' }]);
}

test("warns exactly where the days differ from cron's, and both suggestions settle it", () => {
  for (const [cron, days] of Object.entries(CRON_DAYS)) {
    const [warning] = warningsOf(cron);
    assert.equal(warning !== undefined, daysOf(cron) !== days, cron);
    if (warning === undefined) continue;
    const [, both, either] = Array.from(warning.matchAll(/`(.+?)`/g), ([, text]) => text);
    assert.equal(daysOf(both!), days, both);
    assert.equal(daysOf(either!), daysOf(cron), either);
    assert.deepEqual([both!, either!].flatMap(warningsOf), []);
  }
});

test('a step that covers every date of its months is no reason to warn', () => {
  assert.deepEqual(warningsOf('0 4 1-30 4,6 */1'), []);
  assert.equal(warningsOf('0 4 1-30 4,5 */1').length, 1);
  assert.deepEqual(warningsOf('@daily'), []);
});

test('full names of days and months are shortened to their stored form', () => {
  const cron = '0 4 * January,may-JUNE monday-Wednesday,Sunday#2';
  assert.equal(cronProblem(cron), undefined);
  assert.equal(withShortNames(cron), '0 4 * Jan,may-JUN mon-Wed,Sun#2');
  assert.match(cronProblem('0 4 * * Sundae')!, /not a valid cron expression/);
});
