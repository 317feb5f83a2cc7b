/** Scheduled times fire once, by the wall clock, and every time that does not fire has a reason. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { cronProblem, nextTimes, timezoneProblem } from '../../../../src/core/schedule/cron.ts';
import { module, spec } from '../../../core/cell/support/cells.ts';
import { copyOf, goOn, handOver, isWhole } from '../../../core/cell/support/halves.ts';
import { cron, DAY, HOUR, iso, MINUTE, Schedules } from './schedules.ts';

test('invalid cron expressions and time zones are refused with a reason', () => {
  for (const text of ['0 3 * * *', '5/15 * * * mon-fri', '0 0 29 2 *', '@daily'])
    assert.equal(cronProblem(text), undefined, text);
  for (const text of ['', '* * * *', '* * * * * *', '2030-01-01T00:00:00'])
    assert.match(cronProblem(text)!, /five fields/, text);
  assert.match(cronProblem('@reboot')!, /belongs to the cluster/);
  assert.match(cronProblem('0 0 30 2 *')!, /never fires/);
  assert.match(cronProblem('61 * * * *')!, /not a valid cron expression/);
  assert.equal(timezoneProblem('Europe/Berlin'), undefined);
  for (const zone of ['', 'Europe/Atlantis'])
    assert.match(timezoneProblem(zone)!, /unknown time zone/);
});

test('a stored schedule does not keep its 80 KB of parsed cron data in memory [full]', () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const liveBytes = (): number => (collect(), process.memoryUsage().heapUsed);
  const schedules = Array.from({ length: 600 }, (_, index) => ({
    cron: `${index % 60} ${Math.floor(index / 60)} * * *`,
    timezone: 'UTC',
  }));
  const before = liveBytes();
  for (const schedule of schedules) nextTimes([schedule], 0, 1);
  assert.ok((liveBytes() - before) / schedules.length < 20_000);
});

test('across daylight saving changes, a daily schedule fires once and */30 keeps its interval', () => {
  const times = (text: string, after: string, count: number): string[] =>
    nextTimes([{ cron: text, timezone: 'Europe/Berlin' }], Date.parse(after), count).map(iso);
  assert.deepEqual(times('30 2 * * *', '2026-03-28T12:00Z', 2), [
    '2026-03-29T01:00',
    '2026-03-30T00:30',
  ]);
  assert.deepEqual(times('30 2 * * *', '2026-10-24T12:00Z', 2), [
    '2026-10-25T00:30',
    '2026-10-26T01:30',
  ]);
  assert.deepEqual(
    times('*/30 * * * *', '2026-10-24T23:45Z', 5).map((time) => time.slice(11)),
    ['00:00', '00:30', '01:00', '01:30', '02:00'],
  );
});

for (const [zone, odd] of [
  ['Europe/Berlin', '2026-03-29 03:00'],
  ['America/New_York', '2026-03-08 03:00'],
  ['Australia/Sydney', '2026-10-04 03:00'],
] as const)
  test(`a daily schedule in ${zone} fires once a day for a year despite clock and leader changes [full]`, () => {
    const clock = new Schedules('2026-01-01T12:00');
    clock.put(cron('30 2 * * *', zone));
    for (let half = 0; half < 2 * 365; half++) {
      clock.pass(12 * HOUR, 10 * MINUTE);
      if (half % 3 === 0) clock.elect();
    }
    const format = new Intl.DateTimeFormat('sv', {
      timeZone: zone,
      dateStyle: 'short',
      timeStyle: 'short',
    });
    const local = clock.fired.map((time) => format.format(time));
    assert.equal(local.length, 365);
    assert.equal(new Set(local.map((time) => time.slice(0, 10))).size, 365);
    assert.deepEqual(
      local.filter((time) => !time.endsWith('02:30')),
      [odd],
    );
  });

test('a broken schedule is reported once and does not block other schedules', () => {
  const clock = new Schedules('2026-05-01T02:58');
  const real = clock.nextTime;
  clock.nextTime = (schedules, after) => {
    if (schedules[0]!.timezone !== 'UTC') throw new Error('no such zone here');
    return real(schedules, after);
  };
  clock.put(cron('* * * * *', 'Asia/Tokyo'), undefined, 'broken');
  clock.put(cron('* * * * *'));
  clock.pass(3 * MINUTE, 1000);
  assert.equal(clock.fired.length, 3);
  assert.deepEqual(clock.notes, [
    'trigger broken does not fire while this node leads: no such zone here',
  ]);
});

test('adding, editing or resuming a schedule does not start runs for past times', () => {
  const clock = new Schedules('2026-05-01T03:10');
  clock.put(cron('0 3 * * *'));
  clock.pass(10 * MINUTE, MINUTE);
  clock.put(cron('15 * * * *'));
  clock.pass(MINUTE);
  clock.change('pause');
  clock.pass(HOUR, MINUTE);
  // The leader has not looked at 05:15 when the resume arrives.
  clock.wall += HOUR;
  clock.change('resume');
  clock.pass(HOUR, MINUTE);
  assert.deepEqual(clock.history(), ['2026-05-01T04:15 paused', '2026-05-01T06:15 fired']);
});

test("editing a schedule's pipeline does not skip a run that is already due", () => {
  const clock = new Schedules('2026-05-01T02:59');
  clock.put(cron('0 3 * * *'));
  const { version } = clock.view();
  clock.put(cron('0 3 * * *'));
  assert.equal(clock.view().version, version);
  clock.wall += 2 * MINUTE;
  clock.put(cron('0 3 * * *'), spec([module('b')]));
  clock.pass(100);
  assert.deepEqual(clock.history(), ['2026-05-01T03:00 fired']);
});

test('after a three-year suspend, a schedule fires once without computing every missed time', () => {
  const clock = new Schedules('2026-05-01T00:00');
  clock.put(cron('* * * * *'));
  clock.jump(1096 * DAY + 30_000);
  assert.deepEqual(clock.history(), [
    '2026-05-01T00:01 to 2029-04-30T23:59 late',
    '2029-05-01T00:00 fired',
  ]);
  assert.ok(clock.computed < 100, `${clock.computed} times were computed`);
});

test('a run missed by more than the catch-up window is skipped and recorded as late', () => {
  for (const [catchUpMs, outcome] of [
    [0, 'late'],
    [2 * HOUR, 'fired'],
  ] as const) {
    const clock = new Schedules('2026-05-01T02:00');
    clock.put({ ...cron('0 3 * * *'), catchUpMs });
    clock.pass(2 * HOUR + MINUTE);
    clock.pass(23 * HOUR);
    assert.deepEqual(clock.history(), [`2026-05-01T03:00 ${outcome}`, '2026-05-02T03:00 fired']);
  }
  assert.throws(() => new Schedules('2026-05-01T02:00').put({ catchUpMs: 59_000 }), /out of range/);
});

test('a schedule neither repeats nor stalls when the clock is set back', () => {
  const clock = new Schedules('2026-05-01T02:59');
  clock.put(cron('0 * * * *'));
  clock.pass(2 * MINUTE);
  clock.jump(-5 * MINUTE);
  clock.pass(10 * MINUTE, MINUTE);
  clock.jump(365 * DAY);
  clock.pass(MINUTE);
  clock.jump(-365 * DAY);
  clock.pass(2 * HOUR, MINUTE);
  assert.deepEqual(clock.fired.map(iso), [
    '2026-05-01T03:00',
    '2027-05-01T03:00',
    '2026-05-01T04:00',
    '2026-05-01T05:00',
  ]);
});

test('a schedule skips a run while the previous one is unfinished, and records which run blocked it', () => {
  const clock = new Schedules('2026-05-01T00:00');
  clock.endsRuns = false;
  clock.put(cron('* * * * *'));
  clock.pass(2 * MINUTE, MINUTE);
  const { history, liveRuns } = clock.view();
  assert.deepEqual(clock.history(), ['2026-05-01T00:01 fired', '2026-05-01T00:02 overlap']);
  assert.equal(history[0]!.message, `run ${liveRuns[0]!.slice(0, 8)} had not finished`);
});

test("a schedule's history still includes its last run after a long pause", () => {
  const clock = new Schedules('2026-05-01T00:00');
  clock.put(cron('* * * * *'));
  clock.pass(MINUTE);
  clock.change('pause');
  clock.pass(HOUR, MINUTE);
  assert.equal(clock.view().history.length, 26);
  assert.equal(iso(clock.view().lastFired!.time), '2026-05-01T00:01');
  isWhole(clock.cell);
});

test('scheduled times that a minority skips are recorded once, and show as fired after the merge', () => {
  const majority = new Schedules('2026-05-01T00:00');
  majority.put(cron('* * * * *'));
  const minority = new Schedules('2026-05-01T00:00', copyOf(majority.cell));
  goOn(minority.cell, ['a'], { yields: true });
  const { index } = minority.cell;
  for (const side of [majority, minority]) side.pass(2 * MINUTE, 1000);
  assert.deepEqual(minority.history(), [
    '2026-05-01T00:01 elsewhere',
    '2026-05-01T00:02 elsewhere',
  ]);
  assert.equal(minority.cell.index, index + 2);
  handOver(minority.cell.state, majority.cell);
  assert.deepEqual(majority.history(), ['2026-05-01T00:01 fired', '2026-05-01T00:02 fired']);

  // If the other side is lost instead, the last time is made up.
  minority.cell.apply({ type: 'insist' });
  minority.pass(1000);
  assert.deepEqual(minority.fired.map(iso), ['2026-05-01T00:02']);
});

test('a scheduler tick does not scan or recompute 1,000 idle schedules [full]', () => {
  const clock = new Schedules('2026-05-01T00:00');
  for (let at = 0; at < 1000; at++) clock.put(cron('0 3 * * *'), undefined, `t${at}`);
  clock.pass(MINUTE, 100);
  assert.equal(clock.computed, 1000);
  const { rows } = clock.cell.state.tables.triggers;
  let scans = 0;
  Object.defineProperty(rows, Symbol.iterator, {
    configurable: true,
    value: () => {
      scans++;
      return rows.entries();
    },
  });
  clock.pass(2 * HOUR, 100);
  // Only the search for abandoned deliveries scans them, every 10 s.
  assert.equal(scans, (2 * HOUR) / 10_000);
  Reflect.deleteProperty(rows, Symbol.iterator);
  clock.pass(59 * MINUTE + 5000, 100);
  assert.equal(clock.fired.length, 1000);
});
