/** A resumed run takes a result only if the module's inputs are what they were. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  fromSections,
  stateHash,
  toSections,
} from '../../../../../src/core/cell/snapshot/snapshot.ts';
import type { Json, ModuleSpec, Outcome } from '../../../../../src/core/cell/spec/types.ts';
import { failed, hooks, module, spec, succeeded, TestCell } from '../../support/cells.ts';
import { end, over, valueOf } from '../../support/foreach-cells.ts';
import { valuesDigestOf } from '../../../../../src/core/cell/state/inputs.ts';

/** Runs `first` and then whatever is ready, and returns a function that resumes that run. */
function earlier(modules: readonly ModuleSpec[], first: Outcome) {
  const cell = new TestCell();
  const session = cell.open('a');
  const before = cell.submit(modules);
  end(cell, before, 0, session, first);
  for (let at = 1; at < cell.state.runs.get(before)!.modules.length; at++)
    if (cell.module(before, at).phase === 'ready') end(cell, before, at, session);
  const { runId } = cell.state.runs.get(before)!;
  /** The first module runs again. Returns the phases of the others after a claim of each. */
  const resume = (
    again: Outcome,
    { forced = false, run = runId }: { forced?: boolean; run?: string } = {},
  ): string[] => {
    const resumes = { run, modules: [{ module: 1, earlier: 1, forced }] };
    const reply = cell.apply({
      type: 'submit',
      requestKey: `resume ${cell.index}`,
      spec: { ...spec(modules), resumes },
    });
    assert.ok(reply.type === 'run');
    end(cell, reply.run, 0, session, again);
    const { header, runs } = toSections(cell.state);
    const restored = fromSections(
      header,
      runs.map(({ encode }) => encode()),
      hooks,
    );
    assert.equal(stateHash(restored), stateHash(cell.state));
    cell.state = restored;
    const last = cell.state.runs.get(reply.run)!.modules.slice(1);
    return last
      .filter(({ phase }) => phase === 'ready')
      .map(({ index }) =>
        cell.claim(reply.run, index, session) === 0 ? cell.module(reply.run, index).phase : 'runs',
      );
  };
  return resume;
}

test("resuming reuses a module's result only if its dependency produces the same outputs again", () => {
  const resume = earlier([module('a'), module('b', [0])], succeeded({ v: 1 }));
  assert.deepEqual(resume(succeeded({ v: 1 })), ['succeeded']);
  assert.deepEqual(resume(succeeded({ v: 2 })), ['runs']);
  assert.deepEqual(resume(succeeded({ v: 2 }), { forced: true }), ['succeeded']);
  assert.deepEqual(resume(succeeded({ v: 1 }), { run: 'gone-cell' }), ['runs']);
});

test('on resume, a module runs again if its dependency reran without outputs or failed again', () => {
  assert.deepEqual(earlier([module('a'), module('b', [0])], succeeded())(succeeded()), ['runs']);
  const excused = [module('a', [], { continueOnError: true }), module('b', [0])];
  assert.deepEqual(earlier(excused, failed())(failed()), ['runs']);
});

test('an effectful module whose result cannot be reused fails instead of running twice', () => {
  const modules = [module('a'), module('b', [0], { effectful: true })];
  const resume = earlier(modules, succeeded({ v: 1 }));
  assert.deepEqual(resume(succeeded({ v: 1 })), ['succeeded']);
  assert.deepEqual(resume(succeeded({ v: 2 })), ['failed']);
  assert.deepEqual(resume(succeeded({ v: 1 }), { run: 'gone-cell' }), ['failed']);
});

test('resuming matches generated items by value, and also by index if the module uses `item.index`', () => {
  const listed = (...list: Json[]): Outcome => succeeded({ list });
  const each = over(valueOf(0));
  const resume = earlier([module('a'), module('b', [0], each)], listed('x', 'y'));
  assert.deepEqual(resume(listed('new', 'y', 'x')), ['runs', 'succeeded', 'succeeded']);
  const indexed = module('b', [0], { ...each, env: { AT: '${{ item.index }}' } });
  assert.deepEqual(earlier([module('a'), indexed], listed('x', 'y'))(listed('new', 'y', 'x')), [
    'runs',
    'succeeded',
    'runs',
  ]);
});

test('resuming compares gathered items in the same way with and without their memoised digests', () => {
  const modules = [module('each', [], over({ type: 'list', values: [1, 2] })), module('all', [0])];
  const isReused = (last: number, hasDigests: boolean): boolean => {
    const cell = new TestCell();
    const session = cell.open('a');
    const before = cell.submit(modules);
    for (const at of [2, 3, 1]) end(cell, before, at, session, succeeded({ v: at }));
    const { runId } = cell.state.runs.get(before)!;
    const resumes = { run: runId, modules: [{ module: 1, earlier: 1, forced: false }] };
    const reply = cell.apply({
      type: 'submit',
      requestKey: 'again',
      spec: { ...spec(modules), resumes },
    });
    assert.ok(reply.type === 'run');
    end(cell, reply.run, 2, session, succeeded({ v: 2 }));
    end(cell, reply.run, 3, session, succeeded({ v: last }));
    for (const item of [before, reply.run].flatMap((run) => [
      cell.module(run, 2),
      cell.module(run, 3),
    ]))
      if (hasDigests) valuesDigestOf(cell.state, item);
      else Object.assign(item, { valuesDigest: null });
    return cell.claim(reply.run, 1, session) === 0;
  };
  for (const hasDigests of [true, false])
    assert.deepEqual([isReused(3, hasDigests), isReused(4, hasDigests)], [true, false]);
});
