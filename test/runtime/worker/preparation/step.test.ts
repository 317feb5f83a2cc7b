/** How the input gate runs, cancels and releases preparation steps. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { FilesRef } from '../../../../src/core/cell/spec/types.ts';
import { wait } from '../../../../src/runtime/flow.ts';
import { withRemarks } from '../../../../src/runtime/worker/preparation/remarks.ts';
import type { PreparationStep } from '../../../../src/runtime/worker/preparation/step.ts';
import { command } from '../../../executor/harness.ts';
import { file } from '../../blobs/blob-lab.ts';
import { gateBench, success } from './gate-bench.ts';

const STEP_MS = 100;
const NAMES = ['a', 'b', 'c'];

/** A step that holds a resource, waits, and adds its name to `runName` and to the outcome. */
function slowStep(name: string, events: string[]): PreparationStep {
  return {
    applies: () => true,
    *prepare(execution, { tools, onCancel, hold }) {
      events.push(`begin ${name}`);
      hold(() => events.push(`release ${name}`));
      // The timer fires even after a cancellation, like an answer that is already on its way.
      onCancel(() => events.push(`abandon ${name}`));
      yield* wait((done) => void tools.context.after(STEP_MS, done));
      return {
        execution: { ...execution, runName: `${execution.runName} ${name}` },
        wrap: (next) => ({ ...next, done: (outcome) => next.done(withRemarks(outcome, [name])) }),
      };
    },
  };
}

function slowSteps(): { steps: PreparationStep[]; events: string[] } {
  const events: string[] = [];
  return { steps: NAMES.map((name) => slowStep(name, events)), events };
}

test('steps run in order, and each gets the execution of the one before', (t) => {
  const { lab, start, started } = gateBench(t, slowSteps());
  start(command('true'));
  lab.run(2.5 * STEP_MS);
  assert.equal(started.length, 0);
  lab.run(STEP_MS);
  assert.equal(started[0]![0].runName, 'demo a b c');
});

test('the time that the steps take counts toward the timeout', (t) => {
  const { lab, start, started } = gateBench(t, slowSteps());
  start(command('true', { spec: { timeoutMs: 10_000 } }));
  lab.run(4 * STEP_MS);
  const { spec, wholeTimeoutMs } = started[0]![0];
  assert.equal(Math.round((10_000 - spec.timeoutMs) / STEP_MS), NAMES.length);
  assert.equal(wholeTimeoutMs, 10_000);
});

test('a step that does not apply is skipped without a turn of the event loop', (t) => {
  const events: string[] = [];
  const skipped = { ...slowStep('a', events), applies: () => false };
  const immediate: PreparationStep = {
    applies: () => true,
    prepare: (execution) => ({ execution }),
  };
  const { start, started } = gateBench(t, { steps: [skipped, immediate, skipped] });
  start(command('true'));
  assert.deepEqual([started.length, events], [1, []]);
});

test('a step with `runsWithOthers` runs only if some step applies', (t) => {
  for (const applies of [false, true]) {
    const events: string[] = [];
    const steps = [
      { ...slowStep('a', events), applies: () => false, runsWithOthers: true },
      { ...slowStep('b', events), applies: () => applies },
    ];
    gateBench(t, { steps }).start(command('true'));
    assert.deepEqual(events, applies ? ['begin a'] : []);
  }
});

test('an error stops later steps, releases what earlier ones hold, and is not wrapped', (t) => {
  const { steps, events } = slowSteps();
  const failure = { error: { code: 'MODULE_INPUT', message: 'broken' }, tail: 'details\n' };
  steps[1] = { applies: () => true, prepare: () => failure };
  const { lab, gate, start, started, outcomes } = gateBench(t, { steps });
  start(command('true'));
  lab.run(4 * STEP_MS);
  assert.deepEqual(events, ['begin a', 'abandon a', 'release a']);
  assert.deepEqual(
    outcomes.map(({ error, tail, remark }) => ({ error, tail, remark })),
    [{ ...failure, remark: undefined }],
  );
  assert.deepEqual([started, gate.fetching()], [[], []]);
});

for (const [at, name] of NAMES.entries())
  for (const code of ['MODULE_CANCELLED', 'MODULE_TIMEOUT'])
    test(`${code} during step ${name} abandons it and releases what is held`, (t) => {
      const { steps, events } = slowSteps();
      const { lab, start, cancel, started, outcomes } = gateBench(t, { steps });
      const stopMs = (at + 0.5) * STEP_MS;
      const timeoutMs = code === 'MODULE_TIMEOUT' ? stopMs : 0;
      const execution = command('true', { spec: { timeoutMs } });
      start(execution);
      lab.run(stopMs);
      if (code === 'MODULE_CANCELLED') cancel(execution);
      lab.run(4 * STEP_MS);
      const begun = NAMES.slice(0, at + 1);
      assert.deepEqual(events, [
        ...begun.map((each) => `begin ${each}`),
        `abandon ${name}`,
        ...begun.toReversed().map((each) => `release ${each}`),
      ]);
      assert.deepEqual([started, outcomes.map(({ error }) => error?.code)], [[], [code]]);
    });

test('a resource that arrives after a cancellation is released immediately', (t) => {
  const release = t.mock.fn();
  const late: PreparationStep = {
    applies: () => true,
    *prepare(execution, { tools, hold }) {
      yield* wait((done) => {
        tools.context.after(STEP_MS, () => {
          hold(release);
          done();
        });
      });
      return { execution };
    },
  };
  const { lab, start, cancel } = gateBench(t, { steps: [late] });
  const execution = command('true');
  start(execution);
  cancel(execution);
  lab.run(2 * STEP_MS);
  assert.equal(release.mock.callCount(), 1);
});

test('an execution whose lease expired during the steps is fenced and releases everything', (t) => {
  const { steps, events } = slowSteps();
  const { lab, start, started, outcomes } = gateBench(t, { steps, mayBegin: () => false });
  start(command('true'));
  lab.run(4 * STEP_MS);
  assert.deepEqual(events.slice(-3), ['release c', 'release b', 'release a']);
  assert.deepEqual([started, outcomes[0]!.error!.code], [[], 'MODULE_FENCED']);
});

test('the outcome passes through the wrappers in reverse order', (t) => {
  const { lab, start, finish, outcomes } = gateBench(t, slowSteps());
  start(command('true'));
  lab.run(4 * STEP_MS);
  finish({ ...success, remark: 'own' });
  assert.equal(outcomes[0]!.remark, 'own; c; b; a');
});

test('resources are held until the wrappers have passed the outcome on', (t) => {
  const release = t.mock.fn();
  const delaying: PreparationStep = {
    applies: () => true,
    prepare(execution, { tools: { context }, hold }) {
      hold(release);
      return {
        execution,
        wrap: (next) => ({
          ...next,
          done: (outcome) => void context.after(STEP_MS, () => next.done(outcome)),
        }),
      };
    },
  };
  const { lab, start, finish, outcomes } = gateBench(t, { steps: [delaying] });
  start(command('true'));
  finish();
  assert.deepEqual([release.mock.callCount(), outcomes.length], [0, 0]);
  lab.run(2 * STEP_MS);
  assert.deepEqual([release.mock.callCount(), outcomes.length], [1, 1]);
});

test('a wrapper can withhold checkpoints', (t) => {
  const saved: FilesRef = { kind: 'tree', cid: file(1).cid, name: '', size: 1, count: 1 };
  for (const withholds of [false, true]) {
    const step: PreparationStep = {
      applies: () => true,
      prepare: (execution) => ({
        execution,
        wrap: (next) => (withholds ? { ...next, kept: () => undefined } : next),
      }),
    };
    const { start, started, checkpoints } = gateBench(t, { steps: [step] });
    start(command('true'));
    const [, , kept] = started[0]!;
    kept!(saved);
    assert.deepEqual(checkpoints, withholds ? [] : [saved]);
  }
});

test('an execution that is cancelled in the turn in which its last step ends does not start', (t) => {
  let finishStep = (): void => {};
  const last: PreparationStep = {
    applies: () => true,
    *prepare(execution) {
      yield* wait((done) => (finishStep = done));
      return { execution };
    },
  };
  const { lab, node, gate, start, started, outcomes } = gateBench(t, { steps: [last] });
  const execution = command('true');
  start(execution);
  node.incarnation!.process.run(() => {
    gate.cancel(execution.fence, 'now', 'MODULE_CANCELLED');
    finishStep();
  });
  lab.run(STEP_MS);
  assert.deepEqual(started, []);
  assert.deepEqual(
    outcomes.map(({ error }) => error?.code),
    ['MODULE_CANCELLED'],
  );
});
