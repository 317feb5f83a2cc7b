/** The command `fire`: one run per occasion, overlap, limits, merges and cache keys. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { cacheScope, visibleTrigger } from '../../../../src/core/cell/cache/scope.ts';
import type { Reply } from '../../../../src/core/cell/spec/types.ts';
import { idempotencyKeyOf } from '../../../../src/core/cell/state/requests/idempotency.ts';
import { runProblem } from '../../../../src/core/cell/state/scheduling/admission.ts';
import type { RunRecord } from '../../../../src/core/cell/state/state.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { groupReason } from '../../../../src/core/plan/explain/reasons.ts';
import {
  LIVE_RUNS_PER_TRIGGER_MAX,
  JOB_BACKLOG_MAX,
} from '../../../../src/records/automation/trigger-limits.ts';
import { module, spec, succeeded } from '../../../core/cell/support/cells.ts';
import { copyOf, goOn, handOver, isWhole } from '../../../core/cell/support/halves.ts';
import { cron, MINUTE, Schedules } from './schedules.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';

const START = '2026-05-01T00:00';

function runOf({ cell }: Schedules, reply: Reply): RunRecord {
  assert.ok(reply.type === 'run' && !reply.duplicate, JSON.stringify(reply));
  return cell.state.runs.get(reply.run)!;
}

function reasonOf(reply: Reply): string {
  return reply.type === 'skipped' ? reply.reason : reply.type;
}

test('a resent webhook delivery starts no second run, even if the trigger was edited or the request key has expired', () => {
  const clock = new Schedules(START);
  for (const name of ['t', 'u']) clock.put({}, undefined, name);
  const { runId, spec: made } = runOf(clock, clock.fire('d'));
  assert.deepEqual(made.trigger, { name: 't', kind: 'webhook', time: clock.wall, queued: false });
  assert.notEqual(runOf(clock, clock.fire('d', { name: 'u' })).runId, runId);
  const { version } = clock.view();
  clock.put({}, spec([module('b')]));
  assert.partialDeepStrictEqual(clock.fire('d', { version }), { runId, duplicate: true });
  assert.equal(reasonOf(clock.fire('e', { version })), 'changed');
  isWhole(clock.cell);
  clock.cell.state.requests.clear();
  assert.partialDeepStrictEqual(clock.fire('d'), { runId, duplicate: true });
});

test('a paused trigger keeps webhook deliveries and still allows manual runs', () => {
  const clock = new Schedules(START);
  clock.cell.apply({ type: 'level', level: LEVEL });
  clock.put({});
  clock.change('pause');
  const kept = runOf(clock, clock.fire('d'));
  assert.equal(kept.phase, 'paused');
  assert.equal(runOf(clock, clock.fire('m', { kind: 'manual' })).shared, false);
  clock.change('resume');
  assert.equal(kept.phase, 'queued');
  clock.change('remove');
  assert.equal(clock.cell.state.tables.triggerProgress.rows.size, 0);
});

test('limits the number of unfinished runs per trigger', () => {
  const clock = new Schedules(START);
  for (const name of ['t', 'u']) clock.put({}, undefined, name);
  for (let at = 0; at < LIVE_RUNS_PER_TRIGGER_MAX; at++) runOf(clock, clock.fire(String(at)));
  assert.equal(reasonOf(clock.fire('more')), 'full');
  runOf(clock, clock.fire('more', { name: 'u' }));
});

test('manual runs that may overlap do not fill their trigger', () => {
  const cases = [
    ['queue', 'full'],
    ['default', 'run'],
  ] as const;
  for (const [overlap, expected] of cases) {
    const clock = new Schedules(START);
    clock.put({ overlap });
    for (let at = 0; at < LIVE_RUNS_PER_TRIGGER_MAX; at++)
      clock.fire(String(at), { kind: 'manual' });
    assert.equal(reasonOf(clock.fire('job', { kind: 'manual' })), expected);
    assert.equal(reasonOf(clock.fire('delivery')), expected);
  }
});

test('a backlog of jobs leaves capacity for other occasions, and a refused job queues no notification [full]', () => {
  const clock = new Schedules(START);
  clock.put({});
  const value = encodeValue('receivers', {
    sealed: 'x',
    display: 'hook',
    format: 'json',
    on: ['failure'],
    pipeline: '',
    by: '',
  });
  const added = clock.cell.apply({ type: 'put', table: 'receivers', key: 'hook', row: '', value });
  assert.notEqual(added.type, 'error');
  for (let at = 1; at < JOB_BACKLOG_MAX; at++) clock.cell.submit([module('a')]);
  runOf(clock, clock.fire('last', { kind: 'manual' }));
  assert.equal(reasonOf(clock.fire('more', { kind: 'manual' })), 'full');
  const { outbox } = clock.cell.state.tables;
  assert.equal(outbox.rows.size, 0);
  runOf(clock, clock.fire('delivery'));
  // The receiver does get a notification of a fault.
  assert.equal(reasonOf(clock.fire('broken', { spec: 'not a run' })), 'refused');
  assert.equal(outbox.rows.size, 1);
});

test('queued runs start in order even if one of them is cancelled', () => {
  const clock = new Schedules(START);
  const { cell } = clock;
  clock.put({ overlap: 'queue' });
  const [a, b, c] = ['a', 'b', 'c'].map((id) => runOf(clock, clock.fire(id))) as [
    RunRecord,
    RunRecord,
    RunRecord,
  ];
  assert.equal(runProblem(cell.state, a), '');
  assert.equal(groupReason(cell.state, c)[0]!.text, `waiting for run ${b.shortId} of trigger t`);
  cell.apply({ type: 'cancel', run: b.number, reason: '' });
  assert.notEqual(runProblem(cell.state, c), '');
  cell.apply({ type: 'cancel', run: a.number, reason: '' });
  assert.ok(cell.events.some((event) => event.type === 'runTurn' && event.run === c.number));
  assert.equal(runProblem(cell.state, c), '');
});

test('a trigger with the `replace` overlap policy cancels its previous run', () => {
  const clock = new Schedules(START);
  clock.put({ overlap: 'replace' });
  const [a, b] = ['a', 'b'].map((id) => runOf(clock, clock.fire(id))) as [RunRecord, RunRecord];
  assert.equal(a.reason, `replaced by run ${b.shortId} of the same trigger`);
  assert.equal(runProblem(clock.cell.state, b), '');
});

test('a trigger refuses to start a run that needs trigger data if an older node cannot provide it', () => {
  const clock = new Schedules(START);
  clock.put({}, undefined, 'u');
  clock.put(
    {},
    spec([module('a', [], { action: { type: 'run', command: 'x $SKEIN_SCHEDULED_TIME' } })]),
  );
  runOf(clock, clock.fire('d', { name: 'u', legacyKeys: true }));
  assert.equal(reasonOf(clock.fire('d', { legacyKeys: true })), 'refused');
  assert.match(clock.view().last!.message, /older version/);
});

for (const direction of ['into the survivor', 'into the old cell'])
  test(`a merge prefers a successful run to its unfinished duplicate, even if the pipeline was edited (${direction})`, () => {
    const old = new Schedules(START);
    old.put(cron('* * * * *'));
    const survivor = new Schedules(START, copyOf(old.cell));
    goOn(survivor.cell, ['a']);
    survivor.put(cron('* * * * *'), spec([module('a'), module('more')]));
    const [done, live] = [old, survivor].map((side) => {
      side.endsRuns = false;
      side.pass(MINUTE);
      const [run] = side.cell.state.runs.values();
      return { run: run!, key: idempotencyKeyOf(side.cell.state, run!.modules[0]!) };
    });
    assert.equal(done!.key, live!.key);
    old.cell.result(
      done!.run.number,
      0,
      old.cell.claim(done!.run.number, 0, old.cell.open('a')),
      succeeded(),
    );
    const [source, target] = direction === 'into the survivor' ? [old, survivor] : [survivor, old];
    handOver(source.cell.state, target.cell);
    const phases = [...target.cell.state.runs.values()].map(({ runId, phase }) => [runId, phase]);
    assert.deepEqual(Object.fromEntries(phases), {
      [done!.run.runId]: 'succeeded',
      [live!.run.runId]: 'cancelled',
    });
    assert.equal(target.view().lastFired!.run, done!.run.runId);
    assert.equal(target.view().spec.modules.length, 2);
    isWhole(target.cell);
  });

test('two triggers with the same name both fire unless they are identical', () => {
  for (const [other, runs] of [
    ['a', 1],
    ['b', 2],
  ] as const) {
    const here = new Schedules(START);
    const there = new Schedules(START, copyOf(here.cell));
    goOn(there.cell, ['a']);
    here.put(cron('* * * * *'));
    there.put(cron('* * * * *'), spec([module(other)]));
    handOver(here.cell.state, there.cell);
    there.pass(MINUTE);
    assert.equal(there.fired.length, runs);
    assert.equal(there.view().sameName.length, 1);
    assert.match(JSON.stringify(there.put(cron('0 * * * *'))), /several triggers are named t/);
  }
});

test("a cached module's inputs and cache key include trigger data only if the module references it", () => {
  const using = (command: string, cache: boolean) =>
    module(command, [], { action: { type: 'run', command }, ...(cache && { cache }) });
  const trigger = { name: 't', kind: 'schedule', time: 1, queued: false } as const;
  const modules = [
    using('make', true),
    using('dump $SKEIN_SCHEDULED_TIME', true),
    using('x', false),
  ];
  const run = { ...spec(modules), trigger };
  assert.deepEqual(
    [0, 1, 2].map((at) => visibleTrigger(run, at)),
    [undefined, trigger, trigger],
  );
  assert.deepEqual(
    [0, 1].map((at) => cacheScope(run, at).runFields),
    [{}, { trigger }],
  );
});
