/** Tests the results that a trigger keeps, and that a rerun is a run of its trigger. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  describeTrigger,
  skipSentence,
  triggerColumns,
} from '../../../../src/features/triggers/cli/trigger-text.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import type { Outcome, Reply } from '../../../../src/core/cell/spec/types.ts';
import { runProblem } from '../../../../src/core/cell/state/scheduling/admission.ts';
import { triggerIdOf } from '../../../../src/core/cell/state/trigger-runs.ts';
import { presentTrigger } from '../../../../src/features/triggers/http/trigger-views.ts';
import type { TriggerSettings } from '../../../../src/records/automation/trigger.ts';
import { failed, module, spec, succeeded } from '../../../core/cell/support/cells.ts';
import { copyOf, goOn, handOver, isWhole } from '../../../core/cell/support/halves.ts';
import { cron, DAY, iso, MINUTE, Schedules } from './schedules.ts';

/** Returns a nightly trigger whose first run has just started. */
function nightly(on: Partial<TriggerSettings> = {}): Schedules {
  const clock = Object.assign(new Schedules('2026-05-01T02:59'), { endsRuns: false });
  clock.cell.apply({ type: 'level', level: LEVEL });
  clock.put({ ...cron('0 3 * * *'), ...on });
  clock.pass(MINUTE);
  return clock;
}

function copy({ wall, cell }: Schedules): Schedules {
  return Object.assign(new Schedules(iso(wall), copyOf(cell)), { endsRuns: false });
}

const newest = ({ cell }: Schedules) => [...cell.state.runs.values()].at(-1)!;
const results = (clock: Schedules) => clock.view().history.map((one) => one.result ?? one.outcome);

function end(clock: Schedules, outcome: Outcome, run = newest(clock).number): number {
  const { cell, wall } = clock;
  cell.now = Math.max(cell.now, wall);
  cell.result(run, 0, cell.claim(run, 0, cell.open('a')), outcome);
  return run;
}

function retireAll({ cell }: Schedules): void {
  cell.apply({ type: 'retire', runs: [...cell.state.finished.keys()] });
  assert.equal(cell.state.runs.size, 0);
}

function mayStart({ cell }: Schedules, reply: Reply): boolean {
  assert.ok(reply.type === 'run');
  const { state } = copyOf(cell);
  return runProblem(state, state.runs.get(reply.run)!) === '';
}

test('the history keeps each result and the last success after the runs have expired', () => {
  const clock = nightly({ overlap: 'replace' });
  clock.pass(DAY);
  end(clock, succeeded());
  const { finishedAt } = newest(clock);
  clock.pass(DAY);
  clock.cell.apply({ type: 'cancel', run: newest(clock).number, reason: '' });
  clock.pass(DAY);
  assert.equal(results(clock)[0], 'queued');
  end(clock, failed());
  retireAll(clock);
  assert.deepEqual(results(copy(clock)), ['failed', 'cancelled', 'succeeded', 'replaced']);
  assert.equal(clock.view().succeededAt, finishedAt);
});

test('a merge keeps the results of both sides and the later success', () => {
  const office = nightly();
  const laptop = copy(office);
  goOn(laptop.cell, ['a'], { agreed: office.cell.index });
  end(office, succeeded());
  office.wall += MINUTE;
  office.fire('here', { kind: 'manual' });
  end(office, failed());
  laptop.wall += 2 * MINUTE;
  laptop.fire('there', { kind: 'manual' });
  end(laptop, succeeded());
  const { finishedAt } = newest(laptop);
  for (const [target, source] of [
    [copy(office), laptop],
    [copy(laptop), office],
  ] as const) {
    handOver(source.cell.state, target.cell);
    isWhole(target.cell);
    retireAll(target);
    assert.deepEqual(results(target), ['succeeded', 'failed', 'succeeded']);
    assert.equal(target.view().succeededAt, finishedAt);
  }
});

const repeats: Record<string, (clock: Schedules, run: number) => Reply> = {
  'a rerun': (clock, run) => clock.rerun(run),
  'a resumed run': (clock, run) => resubmit(clock, run, true),
  'a rerun with other parameters': (clock, run) => resubmit(clock, run, false),
};

function resubmit({ cell }: Schedules, run: number, resumes: boolean): Reply {
  const { runId, spec: before } = cell.state.runs.get(run)!;
  const more = resumes ? { resumes: { run: runId, modules: [] } } : { params: { env: 'test' } };
  const again = { ...spec([module('a')]), trigger: before.trigger!, ...more };
  return cell.apply({ type: 'submit', requestKey: `again ${cell.index}`, spec: again });
}

for (const [name, repeat] of Object.entries(repeats)) {
  test(`${name} counts for \`overlap\`, the history and the last success`, () => {
    const clock = nightly();
    assert.ok(mayStart(clock, repeat(clock, end(clock, failed()))));
    assert.equal(triggerIdOf(newest(clock)), clock.view().id);
    clock.pass(DAY);
    end(clock, succeeded());
    assert.deepEqual(results(clock), ['overlap', 'succeeded', 'failed']);
    assert.equal(clock.view().succeededAt, newest(clock).finishedAt);
    isWhole(clock.cell);
  });

  test(`${name} waits for a run of its trigger unless they may overlap`, () => {
    for (const overlap of ['default', 'queue', 'replace', 'allow'] as const) {
      const clock = nightly({ overlap });
      const first = end(clock, failed());
      clock.pass(DAY);
      const second = newest(clock).number;
      const reply = repeat(clock, first);
      assert.equal(mayStart(clock, reply), overlap === 'allow');
      end(clock, succeeded(), second);
      assert.ok(mayStart(clock, reply));
    }
  });
}

test('a submitted run cannot name its own occasion', () => {
  const clock = nightly();
  const again = { ...spec([module('a')]), occasion: newest(clock).spec.occasion! };
  clock.cell.apply({ type: 'submit', requestKey: 'copy', spec: again });
  assert.equal(triggerIdOf(newest(clock)), '');
});

test('`trigger list` and `trigger view` show the last failure and its branch behind many skips', () => {
  const clock = nightly();
  end(clock, succeeded());
  clock.wall += MINUTE;
  clock.fire('5e1f', { push: { branch: 'main', tag: '', commit: 'c0ffee'.padEnd(40, '0') } });
  end(clock, failed());
  const { shortId } = newest(clock);
  retireAll(clock);
  clock.change('pause');
  clock.pass(30 * DAY, DAY);
  const json = presentTrigger(clock.view(), clock.wall);
  const column = triggerColumns([json]).find(({ head }) => head === 'LAST RUN')!;
  assert.equal(column.cell(json), `${shortId} failed`);
  assert.match(skipSentence(json)!, /started no run at .*paused.*skein trigger view/);
  assert.match(describeTrigger(json, []), /webhook branch main, commit c0ffee000000 +\w+ +failed/);
});

test('a long reason for a skip is shortened at the end of a word', () => {
  const clock = nightly();
  clock.fire('1', { withheld: { reason: 'failed', detail: 'symlink outside '.repeat(30) } });
  const { message } = clock.view().history.find(({ outcome }) => outcome === 'failed')!;
  assert.match(message, / (symlink|outside) …$/);
});
