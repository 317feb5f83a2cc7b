import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { runProblem } from '../../../../src/core/cell/state/scheduling/admission.ts';
import { cellId } from '../../../../src/core/lib/ids.ts';
import { nextTime } from '../../../../src/core/schedule/cron.ts';
import { isScheduled } from '../../../../src/features/triggers/core/due.ts';
import type { TriggerSettings } from '../../../../src/records/automation/trigger.ts';
import { copyOf, goOn, handOver, isWhole, successor } from '../../../core/cell/support/halves.ts';
import { cron, DAY, HOUR, iso, MINUTE, Schedules } from './schedules.ts';

function copy({ wall, cell }: Schedules): Schedules {
  return Object.assign(new Schedules(iso(wall), copyOf(cell)), { endsRuns: false });
}

/** Returns the two sides of a partition at 02:00, with a trigger for 03:00. */
function sides(on: Partial<TriggerSettings> = {}): [Schedules, Schedules] {
  const office = new Schedules('2026-05-01T02:00');
  office.cell.apply({ type: 'level', level: LEVEL });
  office.put({ ...cron('0 3 * * *'), ...on });
  const laptop = copy(office);
  goOn(laptop.cell, ['a'], { agreed: office.cell.index });
  office.endsRuns = false;
  return [office, laptop];
}

function assertBothWays(a: Schedules, b: Schedules, phases: readonly string[]): void {
  for (const [target, source] of [
    [copy(a), b],
    [copy(b), a],
  ] as const) {
    handOver(source.cell.state, target.cell);
    target.pass(1000);
    isWhole(target.cell);
    assert.deepEqual(
      Array.from(target.cell.state.runs.values(), ({ phase }) => phase),
      phases,
    );
  }
}

/** Returns whether each run may start, after a snapshot. */
function mayStart({ cell }: Schedules): boolean[] {
  const { state } = copyOf(cell);
  return Array.from(state.runs.values(), (run) => runProblem(state, run) === '');
}

function pauseFor(side: Schedules, ms: number): void {
  side.change('pause');
  side.wall += ms;
  side.change('resume');
}

/** What one side does, and what becomes of the other's scheduled run and webhook delivery. */
const changes: Record<string, [(office: Schedules) => unknown, string, string]> = {
  'a removal': [(office) => office.change('remove'), 'cancelled', 'cancelled'],
  'a later removal': [
    (office) => Object.assign(office, { wall: office.wall + DAY }).change('remove'),
    'queued',
    'queued',
  ],
  'a pause': [(office) => office.change('pause'), 'cancelled', 'paused'],
  'a pause that ended before the time': [(office) => pauseFor(office, MINUTE), 'queued', 'queued'],
  'a pause that ended after the time': [
    (office) => pauseFor(office, 2 * HOUR),
    'cancelled',
    'queued',
  ],
  'a schedule without the time': [(office) => office.put(cron('0 5 * * *')), 'cancelled', 'queued'],
  'a schedule that still has the time': [
    (office) => office.put(cron('0 3,5 * * *')),
    'queued',
    'queued',
  ],
};

for (const [name, [change, ...phases]] of Object.entries(changes))
  test(`a merge applies ${name} to runs triggered automatically on the other side of the partition`, () => {
    const [office, laptop] = sides();
    change(office);
    laptop.pass(HOUR);
    laptop.fire('delivery');
    laptop.fire('by hand', { kind: 'manual' });
    assertBothWays(office, laptop, [...phases, 'queued']);
  });

test('a merge keeps a run that started before its trigger was removed, even if the clock was set back', () => {
  const [office, laptop] = sides();
  office.pass(HOUR);
  office.wall -= HOUR;
  office.change('remove');
  assertBothWays(office, laptop, ['queued']);
});

test('a merge keeps a run that started after its trigger was resumed, despite a far-future timestamp', () => {
  const [office, laptop] = sides();
  pauseFor(office, 100 * DAY);
  office.jump(-100 * DAY);
  office.pass(HOUR);
  assertBothWays(office, laptop, ['queued']);
});

test('a time that daylight saving has shifted still counts as a scheduled time', () => {
  const next = (after: number) => nextTime(cron('30 2 * * *', 'Europe/Berlin').schedule!, after);
  const time = next(Date.parse('2026-03-28T12:00Z'))!;
  assert.deepEqual([isScheduled(next, time), isScheduled(next, time + HOUR)], [true, false]);
});

for (const overlap of ['skip', 'queue'] as const)
  test(`an interrupted merge blocks only the merge source's runs and triggers (overlap: ${overlap})`, () => {
    const [office, laptop] = sides({ overlap });
    laptop.fire('by hand', { kind: 'manual' });
    laptop.put({}, undefined, 'theirs');
    handOver(laptop.cell.state, office.cell);
    office.pass(HOUR);
    office.put({}, undefined, 'new');
    for (const name of ['theirs', 'new']) office.fire('delivery', { name });
    assert.deepEqual(mayStart(office), [false, true, false, true]);
  });

test("a schedule's overlap policy also applies to a run that is on hold after a merge", () => {
  const [office, laptop] = sides();
  const name = cellId('abcdefabcdefabcdefabcdefabcdefab');
  goOn(laptop.cell, ['b'], { name, yields: true });
  laptop.fire('by hand', { kind: 'manual' });
  handOver(laptop.cell.state, office.cell);
  for (const to of ['over', 'gone'] as const) office.cell.apply({ type: 'rival', cell: name, to });
  assert.ok(office.cell.state.lineage.divergedCells.has(successor));
  office.pass(HOUR);
  assert.equal(office.history().at(-1), '2026-05-01T03:00 overlap');
  assert.deepEqual(mayStart(office), [false]);
});
