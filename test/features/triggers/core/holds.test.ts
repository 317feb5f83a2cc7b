/** The runs that a trigger starts after a restore, for times and files from before it. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { holdEffects, stopForRehearsal } from '../../../../src/core/cell/lost-history.ts';
import { LEVEL, LEVEL_MIN } from '../../../../src/core/cell/spec/level.ts';
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { runProblem } from '../../../../src/core/cell/state/scheduling/admission.ts';
import type { RunRecord } from '../../../../src/core/cell/state/state.ts';
import { compileCondition } from '../../../../src/pipeline/expressions/condition.ts';
import type { FileTimes, TriggerSettings } from '../../../../src/records/automation/trigger.ts';
import { fileAdmission } from '../../../../src/features/triggers/runtime/watch-queries.ts';
import { cron, DAY, HOUR, MINUTE, Schedules } from '../runtime/schedules.ts';
import { module, spec } from '../../../core/cell/support/cells.ts';

const effectful = spec([module('pay', [], { effectful: true })]);
const withCleanUp = spec([
  module('work'),
  module('report', [0], { effectful: true, condition: compileCondition('always()', {}) }),
]);
const files = {
  path: '/in',
  glob: ['*'],
  settledMs: 1000,
  pollMs: 1000,
  param: 'f',
  labels: [],
  node: 'n',
};

/** Adds a trigger at 02:50, and restores the cell at 03:30. */
function restored(
  on: Partial<TriggerSettings>,
  run: RunSpec = effectful,
  cause: 'restore' | 'recovery' = 'restore',
  level = LEVEL,
) {
  const bed = new Schedules('2031-03-03T02:50');
  bed.cell.apply({ type: 'level', level });
  bed.endsRuns = false;
  bed.put(on, run);
  bed.wall += 40 * MINUTE;
  const { state } = bed.cell;
  const { triggers } = holdEffects(state, cause, bed.wall);
  bed.cell.index = state.appliedIndex;
  const { id: row, version } = bed.view();
  const offer = (fileTimes?: FileTimes): RunRecord => {
    const reply = bed.cell.apply({
      type: 'fire',
      wall: bed.wall,
      name: 't',
      row,
      version,
      kind: 'files',
      occasion: String(state.appliedIndex),
      spec: '',
      ...(fileTimes && { fileTimes }),
    });
    assert.equal(reply.type, 'run');
    return state.runs.get(reply.run)!;
  };
  return { bed, state, triggers, offer };
}

test('after a restore, a catch-up run is paused and does not block the next scheduled run', () => {
  const groups = [false, true].map((cancelInProgress) => ({
    concurrency: { group: 'g', cancelInProgress, queue: 'single' } as const,
  }));
  for (const overlap of ['default', 'queue', 'replace'] as const)
    for (const group of [{}, ...groups]) {
      const { bed, state, triggers } = restored(
        { ...cron('0 * * * *'), overlap },
        { ...effectful, ...group },
      );
      assert.deepEqual(triggers, ['t']);
      bed.pass(HOUR, MINUTE);
      const [held, later] = [...state.runs.values()] as [RunRecord, RunRecord];
      assert.match(held.paused?.reason ?? '', /^restored from a backup/);
      assert.equal(runProblem(state, later), '');
      bed.cell.apply({ type: 'runPause', run: held.number, on: false, reason: '' });
      assert.equal([held, later].filter((run) => runProblem(state, run) === '').length, 1);
      if (held.group !== null) assert.equal(runProblem(state, later), '');
    }
});

test('a run paused after log recovery reports the recovery as the reason', () => {
  const { offer } = restored({ files }, effectful, 'recovery');
  assert.match(offer().paused?.reason ?? '', /^recovered from a damaged log/);
});

test('a trigger is held unless its modules are cached or say that they have no effects', () => {
  for (const cause of ['restore', 'recovery'] as const)
    for (const [sketch, reported, phase] of [
      [{}, ['t'], 'paused'],
      [{ cache: true }, [], 'queued'],
      [{ hasNoEffects: true }, [], 'queued'],
    ] as const) {
      const on = { ...cron('0 * * * *'), files };
      const { bed, state, offer, triggers } = restored(on, spec([module('a', [], sketch)]), cause);
      bed.pass(MINUTE);
      offer();
      const phases = Array.from(state.runs.values(), (run) => run.phase);
      assert.deepEqual([triggers, phases], [reported, [phase, phase]]);
    }
});

test('a backup of the previous level holds no unmarked module, even after the level has risen', () => {
  const { bed, offer, triggers } = restored({ files }, spec([module('a')]), 'restore', LEVEL_MIN);
  bed.cell.apply({ type: 'level', level: LEVEL });
  assert.deepEqual([triggers, offer().paused], [[], null]);
});

test("a restore pauses a trigger's unfinished run, but not a build or a submitted run", () => {
  const bed = new Schedules('2031-03-03T02:50');
  const { cell } = bed;
  cell.apply({ type: 'level', level: LEVEL });
  bed.put({ overlap: 'allow' });
  bed.fire('order');
  bed.fire('push', { push: { branch: 'main', tag: '', commit: 'c0ffee' } });
  cell.apply({ type: 'submit', requestKey: 'by hand', spec: spec([module('a')]) });
  holdEffects(cell.state, 'restore', bed.wall);
  const phases = Array.from(cell.state.runs.values(), ({ phase }) => phase);
  assert.deepEqual(phases, ['paused', 'queued', 'queued']);
});

test('a file-triggered run is paused if its file predates a restore or is copied back soon after', () => {
  const { bed, offer } = restored({ files });
  for (const [modified, changed, phase] of [
    [-HOUR, -HOUR, 'paused'],
    [HOUR, -HOUR, 'paused'],
    [-HOUR, DAY, 'paused'],
    [-HOUR, 8 * DAY, 'queued'],
    [1000, 1000, 'queued'],
  ] as const)
    assert.equal(
      offer({ modified: bed.wall + modified, changed: bed.wall + changed }).phase,
      phase,
    );
});

test("runs that a restore pauses neither replace other runs nor count towards their trigger's limit", () => {
  const concurrency = { group: 'g', cancelInProgress: true, queue: 'single' } as const;
  const { bed, state, offer } = restored(
    { files, overlap: 'replace' },
    { ...effectful, concurrency },
  );
  const later = offer({ modified: bed.wall + 1000, changed: bed.wall + 1000 });
  const held = Array.from({ length: 101 }, () => offer());
  assert.ok(held.every(({ phase }) => phase === 'paused'));
  assert.equal(later.phase, 'queued');
  assert.equal(fileAdmission(state, { trigger: bed.view().id, digests: [] }).capacity, 99);
});

test('cancelling a run skips its clean-up module if the run was paused by a restore', () => {
  const { bed, state, offer } = restored({ files }, withCleanUp);
  const { number: run } = offer();
  bed.cell.apply({ type: 'cancel', run, reason: '' });
  assert.equal(state.runs.get(run)!.phase, 'cancelled');
});

test('a trial restore cancels runs that have a clean-up module, and pauses the others', () => {
  for (const [run, phase] of [
    [effectful, 'paused'],
    [withCleanUp, 'cancelled'],
  ] as const) {
    const { bed, state, offer } = restored({ files }, run);
    const { number } = offer({ modified: bed.wall + 1000, changed: bed.wall + 1000 });
    stopForRehearsal(state, bed.wall);
    assert.equal(state.runs.get(number)!.phase, phase);
  }
});
