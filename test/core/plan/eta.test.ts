/** Tests time estimates, which use reported progress first and measured durations second. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { moduleEtaMs, runEtaMs } from '../../../src/core/plan/explain/eta.ts';
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { module, succeeded, TestCell } from '../cell/support/cells.ts';
import { list, over } from '../cell/support/foreach-cells.ts';

function took(durationMs: number): ReturnType<typeof succeeded> {
  return { ...succeeded(), durationMs };
}

/** A run of the same pipeline before: a and b, and c after both. */
function learned(slots: number): { cell: TestCell; session: number; run: RunRecord } {
  const cell = new TestCell();
  const session = cell.open('x', { capabilities: { slots } });
  const graph = [module('a'), module('b'), module('c', [0, 1])];
  const before = cell.submit(graph);
  for (const [index, ms] of [10_000, 4_000, 6_000].entries())
    cell.result(before, index, cell.claim(before, index, session), took(ms));
  const run = cell.submit(graph);
  return { cell, session, run: cell.state.runs.get(run)! };
}

test("a run's time estimate is the larger of the critical path and the total work per slot", () => {
  const wide = learned(4);
  assert.equal(
    runEtaMs(wide.cell.state, wide.run, wide.cell.now, () => undefined),
    16_000,
  );
  const narrow = learned(1);
  assert.equal(
    runEtaMs(narrow.cell.state, narrow.run, narrow.cell.now, () => undefined),
    20_000,
  );
});

test("a module's time estimate uses reported progress, and is omitted if it is overdue and reports none", () => {
  const { cell, session, run } = learned(4);
  const fence = cell.claim(run.number, 0, session);
  cell.now += 3_000;
  const eta = (fraction?: number | null): number | null =>
    moduleEtaMs(cell.state, run.modules[0]!, cell.now, fraction);
  assert.equal(eta(), 7_000);
  assert.equal(eta(null), 7_000);
  assert.equal(eta(0), 7_000);
  assert.equal(eta(0.75), 1_000);
  assert.equal(eta(1), null, 'all is done, and it goes on');
  assert.equal(
    runEtaMs(cell.state, run, cell.now, () => undefined),
    13_000,
  );
  assert.equal(
    runEtaMs(cell.state, run, cell.now, (asked) => (asked === fence ? 0.75 : undefined)),
    10_000,
    'b is the longest path now',
  );
  cell.now += 20_000;
  assert.equal(eta(), null);
  assert.equal(eta(0.5), 23_000);
});

test('a run has no time estimate once its delay exceeds its predicted remaining time', () => {
  const { cell, session, run } = learned(4);
  const eta = (): number | null => runEtaMs(cell.state, run, cell.now, () => undefined);
  cell.now += 15_000;
  assert.equal(eta(), 16_000);
  cell.now += 2_000;
  assert.equal(eta(), null, 'no module has started');
  for (const index of [0, 1]) cell.claim(run.number, index, session);
  cell.now += 10_000;
  assert.equal(eta(), 6_000);
  cell.now += 1_000;
  assert.equal(eta(), null, 'b is 7 s overdue');
});

test('a new pipeline has no time estimate until a module reports progress', () => {
  const cell = new TestCell();
  const session = cell.open('x', { capabilities: { slots: 4 } });
  const run = cell.state.runs.get(cell.submit([module('a'), module('b')]))!;
  assert.equal(
    runEtaMs(cell.state, run, cell.now, () => undefined),
    null,
  );
  const fence = cell.claim(run.number, 0, session);
  cell.now += 2_000;
  assert.equal(moduleEtaMs(cell.state, run.modules[0]!, cell.now, undefined), null);
  assert.equal(
    runEtaMs(cell.state, run, cell.now, (asked) => (asked === fence ? 0.2 : undefined)),
    8_000,
  );
});

/** Starts a run of eight items after a quick first module, and claims two of them. */
function sweep(slots: number, parallelMax = 0) {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  const session = cell.open('x', { capabilities: { slots } });
  const items = over(list(1, 2, 3, 4, 5, 6, 7, 8), { parallelMax });
  const number = cell.submit([module('prepare'), module('frame', [0], items)]);
  cell.result(number, 0, cell.claim(number, 0, session), took(10));
  const fences = [2, 3].map((index) => cell.claim(number, index, session));
  return { cell, run: cell.state.runs.get(number)!, fences };
}

test('estimates the duration of pending items from the progress of running items', () => {
  for (const { cell, run } of [sweep(2), sweep(16, 2)]) {
    cell.now += 8_000;
    assert.equal(
      runEtaMs(cell.state, run, cell.now, () => 0.4),
      72_000,
    );
  }
});

test('estimates the duration of remaining items from finished items', () => {
  const { cell, run, fences } = sweep(2);
  cell.now += 5_000;
  cell.result(run.number, 2, fences[0]!, took(20_000));
  assert.equal(
    runEtaMs(cell.state, cell.state.runs.get(run.number)!, cell.now, () => undefined),
    (15_000 + 6 * 20_000) / 2,
  );
});

test('the time estimate includes foreach items that have not been created yet', () => {
  const cell = new TestCell();
  cell.open('x', { capabilities: { slots: 2 } });
  const number = cell.submit([
    module('prepare', [], { durationMs: 1_000 }),
    module('frame', [0], { ...over(list(1, 2, 3, 4)), durationMs: 10_000 }),
  ]);
  assert.equal(
    runEtaMs(cell.state, cell.state.runs.get(number)!, cell.now, () => undefined),
    20_500,
  );
});
