/** Goal: after a merge, a run's record reflects what happened on both sides. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { orderWarning } from '../../../../src/core/cell/rules/requests/group-order.ts';
import { findRun } from '../../../../src/core/cell/state/accessors.ts';
import { idempotencyKeyOf } from '../../../../src/core/cell/state/requests/idempotency.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { ALL_STATUSES_MASK } from '../../../../src/core/cell/spec/limits.ts';
import { executionsOf } from '../../../../src/core/cell/state/history/execution-history.ts';
import type { RunRecord } from '../../../../src/core/cell/state/state.ts';
import type { ModuleSpec, Outcome } from '../../../../src/core/cell/spec/types.ts';
import { shownNote, warningIn } from '../../../../src/core/cell/spec/sentences.ts';
import { cellId, type Cid } from '../../../../src/core/lib/ids.ts';
import { cellName, failed, module, spec, succeeded, TestCell } from '../support/cells.ts';
import { copyOf, goOn, handOver, isWhole, successor } from '../support/halves.ts';

const always = { condition: { text: 'always()', under: ALL_STATUSES_MASK, open: false } };
const effectful = { effectful: true };
const log = { cid: 'log' as Cid, size: 5, cut: 0, cutAt: 0 };
const release = [module('build'), module('test', [0]), module('publish', [1], effectful)];

/** `there` is the original cell. `here` has taken over, may run anything, and is the merge target. */
function parted(before: (cell: TestCell) => void = () => undefined) {
  const there = new TestCell();
  there.apply({ type: 'level', level: LEVEL });
  there.open('a');
  before(there);
  const successor = copyOf(there);
  goOn(successor, [], { agreed: there.index });
  const here = copyOf(successor);
  here.apply({ type: 'rival', cell: cellName, to: 'gone' });
  here.open('b');
  return { there, here };
}

function runOf({ state }: TestCell, key = 'k'): RunRecord {
  return state.runs.get(state.requests.get(key)!.run)!;
}

function start(cell: TestCell, index: number, key = 'k'): number {
  const fence = cell.claim(runOf(cell, key).number, index, [...cell.state.sessions.keys()].at(-1)!);
  assert.notEqual(fence, 0);
  return fence;
}

function execute(cell: TestCell, index: number, outcome: Outcome = succeeded(), key = 'k'): void {
  assert.equal(
    cell.result(runOf(cell, key).number, index, start(cell, index, key), outcome, {
      generation: runOf(cell, key).modules[index]!.generation,
    }),
    'accepted',
  );
}

function cancel(cell: TestCell, key = 'k'): void {
  cell.apply({ type: 'cancel', run: runOf(cell, key).number, reason: 'enough' });
}

function merge(there: TestCell, here: TestCell): void {
  handOver(there.state, here);
  for (const to of ['over', 'gone'] as const)
    here.apply({ type: 'rival', cell: there.state.cellId as typeof cellName, to });
  isWhole(here);
}

function phases({ phase, modules }: RunRecord): string {
  return `${phase}: ${modules.map((one) => one.phase).join(' ')}`;
}

test('a run that succeeded in the merge source keeps its ID and results, whatever its local outcome', () => {
  for (const end of [cancel, (cell: TestCell) => execute(cell, 0, failed()), () => undefined]) {
    const { there, here } = parted((cell) => cell.submit(release, 'k'));
    const { runId } = runOf(here);
    for (const index of [0, 1, 2]) execute(there, index, { ...succeeded({ index }), log });
    end(here);
    merge(there, here);
    assert.equal(phases(findRun(here.state, runId)!), 'succeeded: succeeded succeeded succeeded');
    assert.partialDeepStrictEqual(runOf(here).modules[2]!.outcome, { values: { index: 2 }, log });
    assert.equal(here.state.runs.size, 1);
  }
});

test('a cancellation survives a merge in either direction, and finished items are preserved', () => {
  const foreach = {
    source: { type: 'value', module: 0, output: 'list' },
    failFast: true,
    parallelMax: 0,
  } as const;
  for (const isReversed of [false, true]) {
    const { there, here } = parted((cell) =>
      cell.submit([module('list'), module('each', [0], { foreach })], 'k'),
    );
    const [working, cancelling] = isReversed ? [here, there] : [there, here];
    execute(working, 0, succeeded({ list: [1, 2] }));
    execute(working, 2, { ...succeeded(), log });
    cancel(cancelling);
    merge(there, here);
    assert.equal(phases(runOf(here)), 'cancelled: succeeded cancelled succeeded cancelled');
    assert.deepEqual(runOf(here).modules[2]!.outcome?.log, log);
  }
});

test('a merge keeps a result computed from different inputs, but does not mark the module as done', () => {
  const { there, here } = parted((cell) => cell.submit(release, 'k'));
  execute(there, 0, succeeded({ built: 'there' }));
  execute(there, 1, { ...succeeded({ tested: 'there' }), log });
  execute(here, 0, succeeded({ built: 'here' }));
  merge(there, here);
  assert.equal(phases(runOf(here)), 'running: succeeded ready waiting');
  const tested = runOf(here).modules[1]!;
  assert.deepEqual([executionsOf(tested)[0]?.end, tested.executions[0]?.log], ['succeeded', log]);

  const restored = copyOf(here);
  cancel(restored);
  assert.equal(phases(runOf(restored)), 'cancelled: succeeded succeeded cancelled');
  const { number: run } = runOf(restored);
  restored.apply({ type: 'rerun', requestKey: 'again', run, failedOnly: true, modules: [] });
  assert.equal(phases(runOf(restored, 'again')), 'queued: succeeded ready waiting');
});

test('a result computed from different inputs still does not complete its module after a second merge', () => {
  const { there, here } = parted((cell) => cell.submit([...release, module('other')], 'k'));
  const third = copyOf(here);
  goOn(third, [], { agreed: here.index, name: cellId('3'.repeat(32)) });
  third.apply({ type: 'rival', cell: successor, to: 'gone' });
  execute(there, 0, succeeded({ built: 'there' }));
  execute(there, 1, succeeded({ tested: 'there' }));
  for (const cell of [here, third]) execute(cell, 0, succeeded({ built: 'here' }));
  merge(there, here);
  execute(here, 1, failed());
  execute(here, 3);
  assert.equal(phases(runOf(here)), 'failed: succeeded succeeded skipped succeeded');

  merge(here, third);
  assert.equal(phases(runOf(third)), 'running: succeeded ready waiting succeeded');
  cancel(third);
  const { number: run } = runOf(third);
  third.apply({ type: 'rerun', requestKey: 'again', run, failedOnly: true, modules: [] });
  assert.equal(phases(runOf(third, 'again')), 'queued: succeeded ready waiting succeeded');
});

test('importing a successful result does not make a failed run succeed if some modules never ran', () => {
  const { there, here } = parted((cell) => cell.submit([...release, module('other')], 'k'));
  execute(there, 0);
  execute(here, 0, failed());
  merge(there, here);
  execute(here, 3);
  assert.equal(phases(runOf(here)), 'running: succeeded ready waiting succeeded');
});

function submitTo(
  cell: TestCell,
  requestKey: string,
  modules: readonly ModuleSpec[] = release,
): void {
  cell.now += 1000;
  const concurrency = { group: 'production', cancelInProgress: false, queue: 'single' } as const;
  cell.apply({ type: 'submit', requestKey, spec: { ...spec(modules), concurrency } });
}

test('a queued run that is superseded still cleans up the work it did on the other side of a partition', () => {
  const { there, here } = parted((cell) => {
    submitTo(cell, 'first', [module('x')]);
    submitTo(cell, 'k', [module('lock'), module('work', [0]), module('unlock', [1], always)]);
  });
  const { runId } = runOf(here);
  execute(there, 0, succeeded(), 'first');
  execute(there, 0);
  submitTo(here, 'last');
  assert.equal(runOf(here).phase, 'cancelled');
  merge(there, here);
  assert.equal(phases(findRun(here.state, runId)!), 'running: succeeded cancelled ready');
  assert.equal(here.claim(runOf(here, 'last').number, 0, [...here.state.sessions.keys()][1]!), 0);
  execute(here, 2);
  start(here, 0, 'last');
});

test('a merge warns if clock skew could have reversed the order of two runs', () => {
  for (const gapMs of [5000, 120_000])
    for (const hasStarted of [false, true]) {
      const { there, here } = parted();
      submitTo(there, 'older');
      there.now = here.now += gapMs;
      there.open('c');
      submitTo(here, 'newer');
      if (hasStarted) execute(here, 0, succeeded(), 'newer');
      merge(there, here);
      const older = runOf(here, 'older');
      const report = hasStarted ? older.reason : (orderWarning(here.state, older) ?? '');
      assert.equal(report.includes('only the clocks'), gapMs === 5000, report);
    }
});

test('a merge cancels the older of two active runs in a concurrency group', () => {
  for (const isOlderHere of [false, true]) {
    const { there, here } = parted();
    const [older, newer] = isOlderHere ? [here, there] : [there, here];
    submitTo(older, 'older');
    newer.now += 5000;
    submitTo(newer, 'newer');
    execute(older, 0, succeeded(), 'older');
    execute(newer, 0, succeeded(), 'newer');
    merge(there, here);
    assert.equal(phases(runOf(here, 'older')), 'cancelled: succeeded cancelled cancelled');
    start(here, 1, 'newer');
  }
});

test('a merge keeps the duplicate run that has already started an effectful module', () => {
  const { there, here } = parted();
  for (const cell of [there, here])
    cell.submit([module('pay', [], effectful), module('mail', [0])], 'k');
  const waiting = runOf(here);
  execute(there, 0);
  merge(there, here);
  assert.deepEqual([waiting.phase, runOf(here).runId], ['queued', runOf(there).runId]);
  assert.equal(here.state.held.get(waiting.number), runOf(here).number);
});

test('cancelling a run also cancels its duplicate', () => {
  const { there, here } = parted();
  for (const cell of [there, here]) cell.submit(release, 'k');
  cancel(there);
  merge(there, here);
  assert.deepEqual(
    [...here.state.runs.values()].map(({ phase }) => phase),
    ['cancelled', 'cancelled'],
  );
});

const keyOf = (cell: TestCell, index: number, key = 'k') =>
  idempotencyKeyOf(cell.state, runOf(cell, key).modules[index]!);

test('idempotency keys match across duplicate runs, but differ between modules, items and requests', () => {
  const foreach = {
    source: { type: 'value', module: 0, output: 'list' },
    failFast: true,
    parallelMax: 0,
  } as const;
  const modules = [module('list'), module('pay', [0]), module('each', [0], { foreach })];
  const { there, here } = parted();
  for (const cell of [there, here]) cell.submit(modules, 'k');
  here.submit(modules, 'other');
  execute(there, 0, succeeded({ list: ['x', 'y', 'x'] }));
  execute(here, 0, succeeded({ list: ['x', 'z', 'x'] }));
  assert.deepEqual(
    [1, 3, 4].map((index) => keyOf(here, index) === keyOf(there, index)),
    [true, true, false],
  );
  const all = [...[0, 1, 3, 4, 5].map((index) => keyOf(here, index)), keyOf(here, 0, 'other')];
  assert.equal(new Set(all).size, all.length);
});

const foreach = {
  source: { type: 'value', module: 0, output: 'list' },
  failFast: true,
  parallelMax: 0,
} as const;
const phasesOf = (run: RunRecord) => run.modules.map(({ phase }) => phase);

test('an imported result does not complete a module if it was computed from a different number of items', () => {
  const { there, here } = parted((cell) =>
    cell.submit(
      [
        module('list'),
        module('each', [0], { foreach }),
        module('gather', [1]),
        module('ship', [2]),
      ],
      'k',
    ),
  );
  execute(there, 0, succeeded({ list: [1] }));
  for (const index of [4, 2]) execute(there, index);
  execute(here, 0, succeeded({ list: [7, 8] }));
  for (const index of [4, 5]) execute(here, index);
  merge(there, here);
  assert.deepEqual(phasesOf(runOf(here)).slice(2, 4), ['ready', 'waiting']);
});

test('a run shows a warning when a merge discards its foreach items', () => {
  const warning =
    'each had another list on one side of a partition; the results of its items are not recorded (1 of 3 had started)';
  for (const endsFirst of [false, true]) {
    const modules = [module('list'), module('each', [0], { foreach })];
    const { there, here } = parted((cell) => cell.submit(modules, 'k'));
    execute(there, 0, succeeded({ list: [1, 2, 3] }));
    execute(there, 2);
    execute(here, 0, succeeded({ list: [7] }));
    if (endsFirst) execute(here, 2);
    merge(there, here);
    if (!endsFirst) execute(here, 2);
    const warnings = runOf(here).modules.flatMap(({ note }) => warningIn(shownNote(note)) ?? []);
    assert.deepEqual(warnings, [warning]);
  }
});

/** An effect has used the list on each side, so the target keeps its own. */
function deployedApart(listHere: string[]) {
  const { there, here } = parted((cell) =>
    cell.submit(
      [
        module('list'),
        module('deploy', [0], { foreach, ...effectful }),
        module('announce', [0], effectful),
      ],
      'k',
    ),
  );
  execute(there, 0, succeeded({ list: ['a', 'b'] }));
  execute(there, 3);
  execute(here, 0, succeeded({ list: listHere }));
  execute(here, 2);
  return { there, here };
}

test('after a merge, an effectful item counts as done only if both cells have the same foreach list', () => {
  for (const [list, phase, first] of [
    [['a', 'b'], 'running', 'succeeded'],
    [['c', 'b'], 'failed', undefined],
  ] as const) {
    const { there, here } = deployedApart([...list]);
    merge(there, here);
    assert.equal(runOf(here).phase, phase);
    if (first === undefined)
      assert.match(runOf(here).modules[1]!.outcome!.error!.message, /different lists/);
    else assert.deepEqual(phasesOf(runOf(here)).slice(3), [first, 'ready']);
  }
});

test('a rerun executes an effectful item whose stored result came from a different foreach list', () => {
  const { there, here } = deployedApart(['c', 'd']);
  cancel(here);
  merge(there, here);
  here.apply({
    type: 'rerun',
    requestKey: 'again',
    run: runOf(here).number,
    failedOnly: true,
    modules: [],
  });
  assert.deepEqual(phasesOf(runOf(here, 'again')).slice(3), ['ready', 'ready']);
});

test('a run that failed after a side effect cancels its unstarted duplicate', () => {
  const { there, here } = parted();
  for (const cell of [there, here])
    cell.submit([module('publish', [], effectful), module('mail', [0])], 'k');
  const waiting = runOf(here);
  execute(there, 0);
  execute(there, 1, failed());
  merge(there, here);
  assert.deepEqual([waiting.phase, runOf(here).phase], ['cancelled', 'failed']);
});

test('cancelling a run between merge attempts also cancels its duplicate', () => {
  const { there, here } = parted();
  for (const cell of [there, here]) cell.submit(release, 'k');
  handOver(there.state, here);
  assert.equal(runOf(here).phase, 'queued');
  cancel(there);
  merge(there, here);
  assert.deepEqual(
    [runOf(here).phase, runOf(here).reason],
    ['cancelled', 'its duplicate was cancelled: enough'],
  );
});

test('imported items that an effectful module used are not reused for a different foreach list', () => {
  const { there, here } = parted((cell) =>
    cell.submit(
      [
        module('list'),
        module('each', [0], { foreach }),
        module('publish', [1], effectful),
        module('report', [1]),
        module('announce', [0], effectful),
      ],
      'k',
    ),
  );
  execute(there, 0, succeeded({ list: ['a', 'b'] }));
  for (const index of [5, 6, 2]) execute(there, index);
  execute(here, 0, succeeded({ list: ['c', 'd'] }));
  for (const index of [4, 5]) execute(here, index);
  merge(there, here);
  assert.deepEqual(phasesOf(runOf(here)).slice(2), [
    'succeeded',
    'waiting',
    'succeeded',
    'succeeded',
    'ready',
  ]);
  for (const index of [6, 3]) execute(here, index);
  assert.equal(runOf(here).phase, 'succeeded');
});

test('the output values of a failed module survive a merge', () => {
  const tidy = module('tidy', [0], { condition: { text: 'always()', under: 15, open: false } });
  const { there, here } = parted();
  there.submit([module('rent', [], { retry: { attempts: 1 } }), tidy], 'k');
  execute(there, 0, { ...failed(), values: { machine: 'vm-7' } });
  merge(there, here);
  const [rent, cleanUp] = runOf(here).modules;
  assert.deepEqual([rent!.outcome?.values, cleanUp!.phase], [{ machine: 'vm-7' }, 'ready']);
});

test('a merge pauses a rerun if the two sides ran different effectful modules of the original run', () => {
  const modules = [module('eu', [], effectful), module('build'), module('us', [1], effectful)];
  for (const isRerunInTarget of [true, false]) {
    const { there, here } = parted((cell) => cell.submit(modules, 'k'));
    const [one, other] = isRerunInTarget ? [here, there] : [there, here];
    execute(one, 0);
    execute(one, 1, failed());
    const run = runOf(one).number;
    one.apply({ type: 'rerun', requestKey: 'again', run, failedOnly: true, modules: [] });
    execute(other, 1);
    execute(other, 2);
    merge(there, here);
    assert.notEqual(runOf(here, 'again').paused, null);
  }
});
