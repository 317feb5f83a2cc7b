/** Tests conditional modules, and how their outcomes appear to other modules. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { CANCELLED, FAILURE, SUCCESS } from '../../../../src/core/cell/state/conditions.ts';
import { valuesOfNeed } from '../../../../src/core/cell/state/foreach.ts';
import { inputsHashOf } from '../../../../src/core/cell/state/inputs.ts';
import { ALL_STATUSES_MASK } from '../../../../src/core/cell/spec/limits.ts';
import { needEnd } from '../../../../src/core/cell/state/dependency-results.ts';
import type { Condition, ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import type { RunNumber } from '../../../../src/core/lib/ids.ts';
import { failed, module, succeeded, TestCell, type ModuleSketch } from '../support/cells.ts';

const when = (under: number, open = false): { condition: Condition } => ({
  condition: { text: 'some', under, open },
});

class Story {
  readonly cell = new TestCell();
  readonly session = this.cell.open('a', { capabilities: { slots: 64 } });
  readonly run: RunNumber;

  constructor(...modules: readonly ModuleSpec[]) {
    this.run = this.cell.submit(modules);
  }

  /** Executes a module that is ready. */
  ends(index: number, outcome = succeeded()): void {
    this.cell.result(this.run, index, this.cell.claim(this.run, index, this.session), outcome);
  }

  get phases(): string {
    const run = this.cell.state.runs.get(this.run)!;
    return [run.phase, ...run.modules.map(({ phase }) => phase)].join(' ');
  }

  cancel(): void {
    this.cell.apply({ type: 'cancel', run: this.run, reason: '' });
  }
}

const once: ModuleSketch = { retry: { attempts: 1 } };

test('failure handlers run after a failure, and the run stays failed', () => {
  const story = new Story(
    module('build', [], once),
    module('deploy', [0]),
    module('mail', [1], when(FAILURE)),
    module('tidy', [0, 1], when(ALL_STATUSES_MASK)),
  );
  assert.equal(story.phases, 'queued ready waiting waiting waiting');
  story.ends(0, failed());
  assert.equal(story.phases, 'running failed skipped ready ready');
  assert.equal(story.cell.module(story.run, 1).note, 'needs build, which failed');
  story.ends(2);
  story.ends(3);
  assert.equal(story.phases, 'failed failed skipped succeeded succeeded');
});

test("a skip reason names the failed dependency unless the module's `if` can never be true", () => {
  const story = new Story(
    module('build', [], once),
    module('release', [0], when(SUCCESS)),
    module('never', [0], when(0)),
  );
  story.ends(0, failed());
  assert.deepEqual(
    [1, 2].map((index) => story.cell.module(story.run, index).note),
    ['needs build, which failed', 'its `if` is false: some'],
  );
});

test('a clean-up module in a cancelled run receives the output values of successful items', () => {
  const source = { type: 'list', values: ['a', 'b', 'c'] } as const;
  const story = new Story(
    module('start', [], { foreach: { source, failFast: true, parallelMax: 0 } }),
    module('stop', [0], when(ALL_STATUSES_MASK)),
  );
  story.ends(2, succeeded({ machine: 'vm-1' }));
  story.ends(4, succeeded({ machine: 'vm-3' }));
  story.cancel();
  assert.equal(story.phases, 'running cancelled ready succeeded cancelled succeeded');
  assert.deepEqual(valuesOfNeed(story.cell.state.runs.get(story.run)!, 0), {
    machine: ['vm-1', 'vm-3'],
  });
});

test('cancelling a paused run resumes it for cleanup and emits an event', () => {
  const { cell, run } = new Story(module('work'), module('tidy', [0], when(ALL_STATUSES_MASK)));
  cell.apply({ type: 'runPause', run, on: true, reason: '' });
  cell.apply({ type: 'cancel', run, reason: '' });
  assert.ok(cell.events.some((event) => event.type === 'runPaused' && !event.on));
  assert.equal(cell.phase(run), 'queued');
});

test('the dependents of a skipped module are also skipped, and the run succeeds', () => {
  const story = new Story(
    module('never', [], when(0)),
    module('behind', [0]),
    module('all the same', [1], when(ALL_STATUSES_MASK)),
    module('behind that', [2]),
  );
  assert.equal(story.phases, 'queued skipped skipped ready waiting');
  story.ends(2);
  assert.equal(story.phases, 'succeeded skipped skipped succeeded skipped');
  assert.match(story.cell.module(story.run, 3).note, /in spite of/);
});

test('a cancelled run executes its clean-up modules unless it is cancelled again', () => {
  const modules = [
    module('long'),
    module('next', [0]),
    module('tidy', [0, 1], when(ALL_STATUSES_MASK)),
    module('report', [0], when(SUCCESS | FAILURE)),
    module('undo', [2], when(CANCELLED)),
  ];
  const story = new Story(...modules);
  story.cell.claim(story.run, 0, story.session);
  story.cancel();
  assert.equal(story.phases, 'running cancelled cancelled ready cancelled waiting');
  story.ends(2);
  story.ends(4);
  assert.equal(story.phases, 'cancelled cancelled cancelled succeeded cancelled succeeded');
  const twice = new Story(...modules);
  twice.cancel();
  twice.cancel();
  assert.equal(twice.phases, 'cancelled cancelled cancelled cancelled cancelled cancelled');
});

test('an allowed failure does not block dependents, which can read its outcome', () => {
  const items = { source: { type: 'list', values: ['a', 'b', 'c'] } } as const;
  const story = new Story(
    module('shrink', [], {
      ...once,
      continueOnError: true,
      foreach: { ...items, failFast: true, parallelMax: 0 },
    }),
    module('album', [0]),
  );
  story.ends(2, succeeded({ size: 1 }));
  story.ends(3, failed());
  story.ends(4, succeeded({ size: 3 }));
  const run = story.cell.state.runs.get(story.run)!;
  assert.deepEqual(valuesOfNeed(run, 0), { size: [1, 3] });
  const { result, outcome, failures } = needEnd(run, 0);
  assert.deepEqual([result, outcome, failures.length], ['success', 'failure', 1]);
  story.ends(1);
  assert.equal(story.phases, 'succeeded failed succeeded succeeded failed succeeded');
});

test('continue-on-error applies only to the items that enable it', () => {
  const foreach = {
    source: { type: 'list', values: ['a', 'nightly', 'c'] },
    failFast: true,
    parallelMax: 0,
  } as const;
  const modules = [
    module('test', [], { ...once, foreach, excusedItems: [1] }),
    module('ship', [0]),
  ];
  const excused = new Story(...modules);
  excused.ends(3, failed());
  excused.ends(2);
  excused.ends(4);
  excused.ends(1);
  assert.equal(excused.phases, 'succeeded failed succeeded succeeded failed succeeded');
  const other = new Story(...modules);
  other.ends(3, failed());
  other.ends(4, failed());
  assert.equal(other.phases, 'failed failed skipped cancelled failed failed');
  assert.equal(other.cell.state.runs.get(other.run)!.reason, 'test (c) failed: MODULE_EXIT');
});

test("the result of evaluating an `if` condition is accepted only for the module's current inputs", () => {
  const story = new Story(module('a'), module('b', [0], when(ALL_STATUSES_MASK, true)));
  story.ends(0, succeeded({ version: 7 }));
  assert.equal(story.phases, 'running succeeded waiting');
  const answer = (inputsHash: string, under: number, problem = ''): void => {
    const item = {
      run: story.run,
      module: 1,
      inputsHash,
      under,
      items: new Uint8Array(0),
      problem,
    };
    story.cell.apply({ type: 'decide', items: [item] });
  };
  answer('another', SUCCESS);
  assert.equal(story.phases, 'running succeeded waiting');
  answer(inputsHashOf(story.cell.state, story.run, 1), FAILURE);
  assert.equal(story.phases, 'succeeded succeeded skipped');
  const wrong = new Story(module('b', [], when(ALL_STATUSES_MASK, true)));
  const inputsHash = inputsHashOf(wrong.cell.state, wrong.run, 0);
  const item = { run: wrong.run, module: 0, inputsHash, under: 0, items: new Uint8Array(0) };
  wrong.cell.apply({ type: 'decide', items: [{ ...item, problem: 'not JSON' }] });
  assert.equal(wrong.phases, 'failed failed');
  assert.equal(wrong.cell.module(wrong.run, 0).outcome?.error?.code, 'MODULE_CONDITION');
});

test('a rerun of a conditional foreach requeues failed items but not skipped ones', () => {
  const source = { type: 'list', values: ['a', 'b', 'c'] } as const;
  const foreach = { source, failFast: false, parallelMax: 0 };
  const story = new Story(module('each', [], { ...once, ...when(SUCCESS, true), foreach }));
  const { cell, run } = story;
  const inputsHash = inputsHashOf(cell.state, run, 0);
  const items = Uint8Array.of(0, SUCCESS, SUCCESS);
  cell.apply({
    type: 'decide',
    items: [{ run, module: 0, inputsHash, under: SUCCESS, items, problem: '' }],
  });
  story.ends(2);
  story.ends(3, failed());
  assert.equal(story.phases, 'failed failed skipped succeeded failed');
  const reply = cell.apply({
    type: 'rerun',
    requestKey: 'again',
    run,
    failedOnly: true,
    modules: [],
  });
  assert.ok(reply.type === 'run');
  assert.deepEqual(
    cell.state.runs.get(reply.run)!.modules.map(({ phase }) => phase),
    ['expanded', 'skipped', 'succeeded', 'ready'],
  );
  cell.result(reply.run, 3, cell.claim(reply.run, 3, story.session), succeeded());
  assert.equal(cell.phase(reply.run), 'succeeded');
});
