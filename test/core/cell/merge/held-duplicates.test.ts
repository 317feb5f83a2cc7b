/** Held duplicates, and the cancels and pauses that are stored by request key. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { REQUEST_KEYS_MAX } from '../../../../src/core/cell/spec/limits.ts';
import type { ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import { findRun } from '../../../../src/core/cell/state/accessors.ts';
import { rememberForeignKeys } from '../../../../src/core/cell/state/requests/requests.ts';
import type { RunRecord } from '../../../../src/core/cell/state/state.ts';
import { cellId } from '../../../../src/core/lib/ids.ts';
import { groupReason } from '../../../../src/core/plan/explain/reasons.ts';
import { tables } from '../../../../src/records/tables.ts';
import { queueView } from '../../../../src/runtime/client/views/queue-view.ts';
import { cellName, failed, module, succeeded, TestCell } from '../support/cells.ts';
import { household, chunksOf, copyOf, goOn, importChunks } from '../support/halves.ts';
import { testRule } from '../support/mutation.ts';
import { perform } from './merge-histories.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';

const chain = [module('build'), module('test', [0]), module('pack', [1])];
const concurrency = { group: 'production', cancelInProgress: false, queue: 'max' } as const;

function founded(): TestCell {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  cell.open('a');
  return cell;
}

function split(from: TestCell, digit: string): TestCell {
  const cell = copyOf(from);
  goOn(cell, [], { agreed: cell.index, name: cellId(digit.repeat(32)) });
  cell.apply({ type: 'rival', cell: cellId(from.state.cellId), to: 'gone' });
  return copyOf(cell);
}

function submit(cell: TestCell, requestKey = 'k', modules: readonly ModuleSpec[] = chain): string {
  cell.now += 1000;
  const spec = { name: 'release', params: {}, env: {}, bundles: {}, modules, concurrency };
  const reply = cell.apply({ type: 'submit', requestKey, spec });
  assert.ok(reply.type === 'run' && !reply.duplicate);
  return reply.runId;
}

function runOf({ state }: TestCell, id: string): RunRecord {
  return findRun(state, id)!;
}

function tries(cell: TestCell, id: string, step: string): boolean {
  return perform(cell, runOf(cell, id), 'a', step);
}

function does(cell: TestCell, id: string, ...steps: string[]): void {
  for (const step of steps) assert.ok(tries(cell, id, step), step);
}

function queueOf({ state }: TestCell): string[] {
  return [...state.groups.values()].flatMap(({ runs }) => Array.from(runs, ({ runId }) => runId));
}

/** @param chunks The number of chunks that arrive. The header and the tables are the first two. */
function merge({ state }: TestCell, to: TestCell, chunks = Infinity): void {
  importChunks(to, cellId(state.cellId), chunksOf(state).slice(0, chunks));
  to.apply({ type: 'rival', cell: cellId(state.cellId), to: 'gone' });
  const restored = copyOf(to);
  assert.deepEqual([restored.state.held, queueOf(restored)], [to.state.held, queueOf(to)]);
}

/** Returns three sides, of which two have accepted the same request. */
function sides(modules = chain) {
  const here = founded();
  const [there, third] = [split(here, '1'), split(here, '2')];
  return {
    here,
    there,
    third,
    ours: submit(here, 'k', modules),
    theirs: submit(there, 'k', modules),
  };
}

test('a suspended run is cancelled when its duplicate succeeds', () => {
  const { here, there, ours, theirs } = sides();
  does(here, ours, 'start 0');
  does(there, theirs, 'succeed 0');
  merge(there, here);
  const held = runOf(here, ours);
  assert.deepEqual([held.modules[0]!.phase, queueOf(here)], ['ready', [theirs]]);
  assert.match(groupReason(here.state, held)[0]!.text, /same request key/);
  assert.equal(queueView(here.state, here.now).waitingRuns[0]?.runId, ours);
  assert.equal(here.state.requests.get('k')?.runId, theirs);
  here.now += 60_000;
  assert.ok(!tries(here, theirs, 'start 1'), 'the stopping execution still blocks the group');
  const claims = [{ run: held.number, module: 0, fence: held.modules[0]!.fence }];
  here.apply({ type: 'release', claims, reason: 'released' });
  assert.ok(!tries(here, ours, 'start 0'));
  does(here, theirs, 'succeed 1', 'succeed 2');
  assert.deepEqual([held.phase, runOf(copyOf(here), ours).cancelCode], ['cancelled', 'duplicate']);
});

test('a suspended run continues when its duplicate fails, unless a side effect would be repeated', () => {
  for (const effectful of [false, true]) {
    const { here, there, ours, theirs } = sides(chain.with(0, module('pay', [], { effectful })));
    does(there, theirs, 'succeed 0');
    merge(there, here);
    does(here, theirs, 'fail 1');
    assert.equal(runOf(here, ours).phase, effectful ? 'cancelled' : 'queued');
    assert.equal(tries(here, ours, 'start 0'), !effectful);
    assert.equal(here.state.requests.get('k')?.runId, effectful ? theirs : ours);
  }
});

test('an effectful list without items does not make a failure end its duplicate', () => {
  const foreach = { source: { type: 'list', values: [] }, parallelMax: 0, failFast: true } as const;
  const pay = module('pay', [0], { effectful: true, foreach });
  const { here, there, ours, theirs } = sides(chain.with(1, pay));
  does(there, theirs, 'succeed 0');
  assert.equal(runOf(there, theirs).modules[1]!.phase, 'succeeded');
  merge(there, here);
  does(here, theirs, 'fail 2');
  assert.deepEqual([runOf(here, theirs).phase, runOf(here, ours).phase], ['failed', 'queued']);
});

test('a suspended run does not restart its side effect when its duplicate fails at the same module', () => {
  const modules = [module('pay', [], { effectful: true }), module('log'), module('pack', [1])];
  const { here, there, ours, theirs } = sides(modules);
  does(here, ours, 'start 0');
  does(there, theirs, 'succeed 1', 'start 0');
  merge(there, here);
  assert.equal(runOf(here, ours).modules[0]!.phase, 'ready');
  const { number, modules: held } = runOf(here, ours);
  const claims = [{ run: number, module: 0, fence: held[0]!.fence }];
  here.apply({ type: 'release', claims, reason: 'released' });
  here.now += 600_000;
  does(here, theirs, 'succeed 2', 'fail 0');
  assert.equal(runOf(here, theirs).phase, 'failed');
  assert.equal(runOf(here, ours).phase, 'cancelled');
});

test('an imported run does not restart its side effect when its duplicate fails at the same module', () => {
  const modules = [module('pay', [], { effectful: true }), module('log'), module('pack', [1])];
  const { here, there, ours, theirs } = sides(modules);
  does(here, ours, 'succeed 1', 'start 0');
  does(there, theirs, 'start 0');
  merge(there, here);
  does(here, ours, 'succeed 2');
  const holder = runOf(here, ours);
  here.result(holder.number, 0, holder.modules[0]!.fence, failed());
  assert.equal(holder.phase, 'failed');
  assert.equal(runOf(here, theirs).phase, 'cancelled');
});

test('a late success does not release a run whose side effect was stopped', () => {
  const pay = module('pay', [], { effectful: true });
  const modules = [pay, module('a'), module('b'), module('c')];
  const { here, there, ours, theirs } = sides(modules);
  does(here, ours, 'start 0', 'start 1', 'start 2');
  does(there, theirs, 'succeed 3', 'start 0');
  merge(there, here);
  const held = runOf(here, ours);
  assert.ok(here.state.held.has(held.number));
  for (const index of [1, 2])
    here.result(held.number, index, held.modules[index]!.fence, succeeded());
  assert.equal(held.modules[2]!.phase, 'succeeded');
  assert.ok(here.state.held.has(held.number));
  assert.deepEqual(here.state.held, copyOf(here).state.held);
});

test('a late success does not release an imported run whose side effect was refused', () => {
  const modules = [module('pay', [], { effectful: true }), module('a'), module('b'), module('c')];
  const { here, there, ours, theirs } = sides(modules);
  does(here, ours, 'succeed 3', 'start 0');
  does(there, theirs, 'start 0', 'start 1', 'start 2');
  merge(there, here);
  const held = runOf(here, theirs);
  for (const index of [1, 2])
    here.result(held.number, index, held.modules[index]!.fence, succeeded());
  assert.equal(held.modules[2]!.phase, 'succeeded');
  assert.deepEqual([...here.state.held.keys()], [held.number]);
});

test('a takeover that renames one of two unstarted duplicates ranks them again', () => {
  const holders = ['0', '3', '6', '9', 'c', 'f'].map((digit) => {
    const { here, there, ours } = sides();
    merge(there, here);
    goOn(here, [], { name: cellId(digit.repeat(32)) });
    const { held, requests } = copyOf(here).state;
    assert.deepEqual(here.state.held, held);
    assert.deepEqual([...held.values()], [requests.get('k')!.run]);
    return here.state.held.has(runOf(here, ours).number);
  });
  assert.equal(new Set(holders).size, 2, 'the new ID must sort both before and after the other');
});

test('one run survives when two cells that kept different duplicate runs merge into a third cell', () => {
  const { here, there, third, ours, theirs } = sides();
  const [earlyHere, earlyThere] = [copyOf(here), copyOf(there)];
  does(here, ours, 'succeed 0');
  does(there, theirs, 'succeed 0', 'succeed 1');
  merge(earlyThere, here);
  merge(earlyHere, there);
  // Both records of the runs that gave way arrive first.
  for (const { state } of [here, there])
    importChunks(third, cellId(state.cellId), chunksOf(state).toSpliced(-2, 1));
  for (const cell of [here, there]) merge(cell, third);
  does(third, theirs, 'succeed 2');
  assert.deepEqual(
    [ours, theirs].map((id) => runOf(third, id).phase),
    ['cancelled', 'succeeded'],
  );
});

test('resuming a run also resumes its duplicate after a merge, even if the run has since failed', () => {
  const { here, there, ours, theirs } = sides();
  does(there, theirs, 'pause');
  merge(there, here);
  assert.equal(runOf(here, ours).phase, 'paused');
  does(there, theirs, 'resume', 'fail 0');
  merge(there, here, 2);
  assert.equal(runOf(here, ours).phase, 'queued');
});

test("a cancellation propagates to a duplicate run via a third cell, even after the run's removal", () => {
  const { here, there, third, ours, theirs } = sides();
  does(there, theirs, 'cancel');
  does(there, theirs, 'remove');
  merge(there, third);
  merge(third, here, 2);
  assert.equal(runOf(here, ours).reason, 'its duplicate was cancelled: unwanted');
});

test("a user's cancellation applies to the duplicate run even if its reason resembles a deduplication message", () => {
  const { here, there, ours, theirs } = sides();
  const run = runOf(there, theirs).number;
  there.apply({ type: 'cancel', run, reason: 'the same request is run abcd' });
  merge(there, here);
  assert.equal(runOf(here, ours).phase, 'cancelled');
});

test('cancelling or pausing the original run does not affect its rerun', () => {
  const cell = founded();
  const id = submit(cell);
  does(cell, id, 'pause', 'cancel');
  does(cell, rerun(cell, id), 'start 0');
});

function rerun(cell: TestCell, id: string): string {
  const run = runOf(cell, id).number;
  const reply = cell.apply({
    type: 'rerun',
    run,
    requestKey: 'again',
    failedOnly: false,
    modules: [],
  });
  assert.ok(reply.type === 'run');
  return reply.runId;
}

testRule(
  'a rerun lets a duplicate run finish its running effectful module',
  ['live-effect-known'],
  () => {
    const { here, there, ours, theirs } = sides([
      chain[0]!,
      module('pay', [0], { effectful: true }),
    ]);
    does(there, theirs, 'fail 0');
    does(here, ours, 'succeed 0', 'start 1');
    merge(there, here);
    const again = rerun(here, theirs);
    const { number, modules } = runOf(here, ours);
    here.result(number, 1, modules[1]!.fence, succeeded());
    assert.deepEqual([runOf(here, ours).phase, runOf(here, again).phase], ['succeeded', 'paused']);
  },
);

/** Fills the table of request keys with those of removed runs. */
function fillKeys({ state }: TestCell, at: number): void {
  const entry = { cell: cellName, number: 1, at, isKept: false };
  const keys = Array.from({ length: REQUEST_KEYS_MAX }, (_, index) => ({
    ...entry,
    key: `${index}`,
  }));
  rememberForeignKeys(state, keys, 0);
}

test('reusing an evicted request key starts a new run, even after merging with a cell that still has the key', () => {
  for (const [before, after] of [
    [['pause', 'cancel'], []],
    [['pause', 'cancel', 'remove'], []],
    [['succeed 0'], ['remove']],
    [['cancel'], []],
    [['succeed 0'], []],
  ] as const) {
    const here = founded();
    const first = submit(here, 'k', [module('build')]);
    does(here, first, ...before);
    const there = split(here, '1');
    here.state.requests.delete('k');
    const id = submit(here);
    does(here, first, ...after);
    const [target, source] = [copyOf(there), copyOf(here)];
    merge(there, here);
    merge(source, target);
    assert.equal(here.state.requests.get('k')?.runId, id);
    for (const cell of [here, target]) {
      assert.equal(runOf(cell, id).phase, 'queued');
      does(cell, id, 'pause', 'resume', 'start 0');
    }
  }
});

test('a cell with a full request key table still recognises a duplicate run', () => {
  for (const step of ['cancel', 'succeed 0']) {
    const here = founded();
    const there = split(here, '1');
    does(there, submit(there, 'k', [module('pay')]), step);
    here.now += 5000;
    fillKeys(here, here.now);
    const ours = submit(here, 'k', [module('pay')]);
    merge(there, here);
    assert.equal(runOf(here, ours).phase, 'cancelled');
  }
});

test('a retried request is cancelled if a merge imported its cancellation but not its run', () => {
  const { there, third, theirs } = sides();
  there.apply({ type: 'cancel', run: runOf(there, theirs).number, reason: '😀\0'.repeat(9000) });
  merge(there, third, 2);
  assert.equal(runOf(third, submit(third)).phase, 'cancelled');
});

testRule(
  'a full table of pause records evicts the oldest record that no active run needs',
  ['facts-never-evicted', 'live-fact-evicted'],
  () => {
    const cell = founded();
    const { rows } = cell.state.tables.runPauses;
    does(cell, submit(cell), 'pause');
    while (rows.size < tables.runPauses.keysMax) rows.set(`${rows.size}`, rows.get('k')!);
    does(cell, submit(cell, 'new'), 'pause');
    assert.deepEqual(
      ['k', '1', '2', 'new'].map((key) => rows.has(key)),
      [true, false, true, true],
    );
  },
);

test('a run in a stalled merge stops blocking its concurrency group', () => {
  for (const steps of [[], ['start 0'], ['succeed 0', 'cancel']])
    for (const isRecovered of [false, true]) {
      const here = founded();
      const there = split(here, '1');
      const theirs = submit(there, 'theirs');
      does(there, theirs, 'succeed 0');
      const cell = cellId(there.state.cellId);
      importChunks(here, cell, chunksOf(there.state).with(0, household(['laptop'])));
      here.now += 5000;
      const ours = submit(here);
      assert.ok(!tries(here, ours, 'start 0'));
      here.now += 60_000;
      here.open('b');
      assert.deepEqual(queueOf(here), [ours, theirs]);
      does(here, ours, ...steps);
      if (isRecovered) here.apply({ type: 'insist' });
      else for (const to of ['over', 'gone'] as const) here.apply({ type: 'rival', cell, to });
      if (steps.length === 0) assert.deepEqual(queueOf(here), [theirs, ours]);
      else assert.equal(runOf(here, theirs).cancelCode, 'replaced');
    }
});

test('a worker without fence support cannot claim the same module again in a duplicate run', () => {
  const action = { type: 'worker', workerType: 'mail', with: 'null' } as const;
  const { here, there, ours, theirs } = sides([module('mail', [], { action }), chain[0]!]);
  const settings = { types: [], labels: {}, slots: 1, cpu: 0, memory: 0, silenceMs: 5000 };
  const rest = { sendsNoFence: true, metadata: 'null', owner: '', registeredAt: 0 };
  const value = encodeValue('workers', { ...settings, ...rest });
  for (const key of ['first', 'second'])
    here.apply({ type: 'put', table: 'workers', key, row: '', value });
  const claims = (id: string, worker: string): boolean => {
    const run = runOf(here, id);
    here.apply({ type: 'workerClaim', run: run.number, module: 0, worker, key: id });
    return run.modules[0]!.phase === 'claimed';
  };
  assert.ok(claims(ours, 'first'));
  does(there, theirs, 'succeed 1');
  merge(there, here);
  assert.deepEqual([claims(theirs, 'first'), claims(theirs, 'second')], [false, true]);
});
