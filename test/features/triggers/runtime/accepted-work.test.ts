/** Goal: a pause, a failed fetch, a concurrency group and a waiting job drop no accepted work. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { TASK_EXPORT } from '../../../../src/core/cell/spec/task-modules.ts';
import type { Reply, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { runProblem } from '../../../../src/core/cell/state/scheduling/admission.ts';
import type { RunRecord } from '../../../../src/core/cell/state/state.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { activeRuns } from '../../../../src/runtime/client/views/active-runs.ts';
import { LIVE_RUNS_PER_TRIGGER_MAX } from '../../../../src/records/automation/trigger-limits.ts';
import type { PushedRef, TriggerSettings } from '../../../../src/records/automation/trigger.ts';
import { module, spec, succeeded } from '../../../core/cell/support/cells.ts';
import { copyOf, goOn, handOver, isWhole } from '../../../core/cell/support/halves.ts';
import { cron, iso, MINUTE, Schedules } from './schedules.ts';

const SINGLE: RunSpec = {
  ...spec([module('a')]),
  concurrency: { group: 'archive', cancelInProgress: false, queue: 'single' },
};
const ORDERED: RunSpec = { ...SINGLE, waitsInOrder: true };

function triggerWith(run?: RunSpec, on: Partial<TriggerSettings> = {}): Schedules {
  const clock = new Schedules('2026-05-01T00:00');
  clock.cell.apply({ type: 'level', level: LEVEL });
  assert.deepEqual(clock.put(on, run), { type: 'ok' });
  return clock;
}

function push(branch: string): { push: PushedRef } {
  return { push: { branch, tag: '', commit: 'a'.repeat(40) } };
}

function runOf({ cell }: Schedules, reply: Reply): RunRecord {
  assert.ok(reply.type === 'run' && !reply.duplicate, JSON.stringify(reply));
  return cell.state.runs.get(reply.run)!;
}

function phases({ cell }: Schedules): string {
  isWhole(cell);
  return Array.from(cell.state.runs.values(), ({ phase }) => phase).join(' ');
}

test('a pause keeps every delivery, and of pushes the newest of each ref', () => {
  const clock = triggerWith();
  clock.change('pause');
  for (const [at, more] of [{}, push('main'), push('next'), {}, push('main')].entries())
    clock.fire(String(at), more);
  assert.equal(phases(clock), 'paused cancelled paused paused paused');
  clock.change('resume');
  assert.equal(phases(clock), 'queued cancelled queued queued queued');
});

test('the advice for a kept delivery is to resume its trigger', () => {
  const clock = triggerWith();
  clock.change('pause');
  clock.fire('d');
  const { state, now } = clock.cell;
  const { waiting } = runToCompletion((slice) => activeRuns(state, [], { now }, slice));
  assert.match(waiting[0]!.advice, /^Resume it: skein trigger resume /);
});

test('a kept delivery blocks neither its group nor a manual run, and outlives its trigger', () => {
  const clock = triggerWith(SINGLE, { overlap: 'skip' });
  clock.change('pause');
  clock.fire('d');
  assert.equal(runProblem(clock.cell.state, runOf(clock, clock.fire('m', { kind: 'manual' }))), '');
  clock.change('remove');
  assert.equal(phases(clock), 'queued queued');
});

test('a paused trigger that is full refuses a delivery, unless it replaces a push', () => {
  const clock = triggerWith();
  clock.change('pause');
  for (let at = 0; at < LIVE_RUNS_PER_TRIGGER_MAX; at++) clock.fire(String(at), push(`b${at}`));
  assert.partialDeepStrictEqual(clock.fire('more'), { reason: 'full' });
  runOf(clock, clock.fire('newer', push('b0')));
});

test('a delivery that was accepted before its fetch starts although the trigger has filled up', () => {
  const clock = triggerWith();
  clock.fire('slow', { withheld: { reason: 'fetching', detail: '' } });
  for (let at = 0; at < LIVE_RUNS_PER_TRIGGER_MAX; at++) clock.fire(String(at));
  runOf(clock, clock.fire('slow'));
});

test('a fetch that keeps failing or is abandoned gives a failed run, and can be redelivered', () => {
  const clock = triggerWith();
  for (const id of ['gone', 'abandoned'])
    clock.fire(id, { ...push(id), withheld: { reason: 'fetching', detail: '' } });
  clock.fire('gone', { ...push('gone'), withheld: { reason: 'failed', detail: 'no such commit' } });
  clock.pass(16 * MINUTE, MINUTE);
  assert.equal(phases(clock), 'failed failed');
  const [failed] = clock.cell.state.runs.values();
  assert.equal(failed!.reason, 'SOURCE_FETCH_FAILED: no such commit');
  assert.match(JSON.stringify(clock.rerun(failed!.number)), /send the delivery again/);
  runOf(clock, clock.fire('gone', push('gone')));
});

test('a group lets runs wait in order, and a push replaces only a waiting build of its ref', () => {
  const occasions = [
    push('main'),
    {},
    push('main'),
    push('next'),
    { kind: 'files' as const },
    push('main'),
  ];
  const cases = [
    [ORDERED, 'queued queued cancelled queued queued queued'],
    [SINGLE, 'queued cancelled cancelled cancelled cancelled queued'],
  ] as const;
  for (const [run, expected] of cases) {
    const clock = triggerWith(run);
    for (const [at, more] of occasions.entries()) clock.fire(String(at), more);
    assert.equal(phases(clock), expected);
  }
});

test('a merge does not cancel a delivery that a newer run of its group has overtaken', () => {
  const office = triggerWith(ORDERED);
  const laptop = new Schedules(iso(office.wall), copyOf(office.cell));
  goOn(laptop.cell, ['a'], { agreed: office.cell.index });
  laptop.fire('older');
  office.cell.now += 10 * MINUTE;
  const { number } = runOf(office, office.fire('newer'));
  office.cell.result(number, 0, office.cell.claim(number, 0, office.cell.open('a')), succeeded());
  handOver(laptop.cell.state, office.cell);
  assert.equal(phases(office), 'succeeded queued');
});

test('an unfinished job makes its task skip a scheduled time only with `overlap: skip`', () => {
  const action = {
    type: 'bundle',
    bundle: 'code',
    export: TASK_EXPORT,
    sourceName: './t.ts',
  } as const;
  const task = { ...spec([module('t', [], { action })]), name: 't', bundles: { code: 'text' } };
  const cases = [
    [task, 'default', 1],
    [task, 'skip', 0],
    [spec([module('a')]), 'default', 0],
  ] as const;
  for (const [run, overlap, fired] of cases) {
    const clock = triggerWith(run, { ...cron('* * * * *'), overlap });
    clock.endsRuns = false;
    runOf(clock, clock.fire('job', { kind: 'manual' }));
    clock.pass(3 * MINUTE, MINUTE);
    assert.equal(clock.fired.length, fired);
  }
});
