/** Shows the merge checker lost successes (S48) and a duplicate that continues (S50). */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Knowledge } from '../../../sim/checkers/merge/knowledge.ts';
import { MergeChecker } from '../../../sim/checkers/merges.ts';
import { Ledger } from '../../../sim/ledger.ts';
import { waitModule } from '../../../sim/workload/waits.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import type { Command, ModuleSpec, Reply } from '../../../src/core/cell/spec/types.ts';
import type { ModuleRecord, RunRecord } from '../../../src/core/cell/state/state.ts';
import { cellName, failed, module, succeeded, TestCell } from '../../core/cell/support/cells.ts';
import { entry, FakeNode, Reports } from './fakes.ts';

class CheckedCell extends TestCell {
  readonly reports = new Reports();
  readonly checker = new MergeChecker(this.reports.report, new Knowledge(), new Ledger());
  readonly #node = Object.assign(new FakeNode('a'), { state: this.state });

  constructor() {
    super(false);
    this.found();
    this.state.level = LEVEL;
  }

  override apply(command: Parameters<TestCell['apply']>[0]): Reply {
    const reply = super.apply(command);
    this.checker.applied({
      node: this.#node,
      cell: cellName,
      entry: entry(this.index, 1),
      command: command as Command,
      reply,
      events: this.events,
      first: true,
    });
    return reply;
  }

  /** Submits a run, and lets its first module succeed. */
  start(modules: readonly ModuleSpec[]): RunRecord {
    const run = this.submit(modules);
    this.result(run, 0, this.claim(run, 0, this.open('a')), succeeded());
    return this.state.runs.get(run)!;
  }

  /** Runs the final check, and returns the invariants that failed and the exemptions used. */
  finish(): string[] {
    this.checker.finish(this.state);
    return [...this.reports.all.map((line) => line.split(':')[0]!), ...this.reports.excused];
  }
}

/** Overwrites a record, as a faulty merge would. */
function fail(record: RunRecord | ModuleRecord): void {
  Object.assign(record, { phase: 'failed' });
}

const CHAIN = [module('build'), module('ship', [0])];

test('S48: reports a module or a run that has lost its success', () => {
  for (const isLost of [false, true]) {
    const [first, second] = [new CheckedCell(), new CheckedCell()];
    const [live, finished] = [first.start(CHAIN), second.start([module('build')])];
    if (isLost) for (const record of [live.modules[0]!, finished]) fail(record);
    assert.deepEqual([...first.finish(), ...second.finish()], isLost ? ['S48', 'S48'] : []);
  }
});

test('S48: counts a removal or a rebuild only if the success is gone', () => {
  const causes: Readonly<Record<string, (cell: CheckedCell, run: RunRecord) => void>> = {
    'S48/removed': (cell, { runId }) => cell.checker.removed(cellName, runId),
    'S48/rebuilt': (_, { modules }) => void Object.assign(modules[0]!, { staleFence: 1 }),
  };
  for (const [exemption, cause] of Object.entries(causes))
    for (const isLost of [false, true]) {
      const cell = new CheckedCell();
      const run = cell.start(CHAIN);
      cause(cell, run);
      if (isLost) fail(run.modules[0]!);
      assert.deepEqual(cell.finish(), isLost ? [exemption] : []);
    }
});

test('S48: counts a run that the final cell lacks', () => {
  for (const isRemoved of [false, true]) {
    const cell = new CheckedCell();
    const { number } = cell.start([module('build')]);
    if (isRemoved) cell.apply({ type: 'remove', run: number });
    else cell.state.runs.delete(number);
    assert.deepEqual(cell.finish(), [isRemoved ? 'S48/removed' : 'S48/missing-run']);
  }
});

test('S48: counts a list whose length has changed', () => {
  const cell = new CheckedCell();
  const run = cell.start(CHAIN);
  fail(run.modules[0]!);
  Object.assign(run, { expansions: new Map([[0, { count: 2 }]]) });
  assert.deepEqual(cell.finish(), ['S48/resized-list']);
});

test('S48: counts an approval and its run that a rejection has outranked', () => {
  const cell = new CheckedCell();
  const run = cell.start([module('build'), waitModule('gate', [0])]);
  cell.apply({
    type: 'answer',
    run: run.number,
    verb: 'approve',
    name: 'gate',
    values: {},
    by: 'ada',
  });
  Object.assign(run.modules[1]!, { phase: 'failed', outcome: failed('MODULE_REJECTED') });
  fail(run);
  assert.deepEqual(cell.finish(), ['S48/wait', 'S48/rejection']);
});

test('S50: reports a claim for a run whose duplicate has succeeded', () => {
  for (const isDuplicate of [false, true]) {
    const cell = new CheckedCell();
    const { number, requestKey } = cell.start([module('build')]);
    const other = cell.submit([module('build')]);
    // Only a cell that has taken part in a merge can have duplicates.
    cell.state.lineage.origins.set(number, [{ cell: cellName, number }]);
    if (isDuplicate) Object.assign(cell.state.runs.get(other)!, { requestKey });
    cell.claim(other, 0, cell.open('b'));
    if (isDuplicate) cell.reports.only('S50');
    else cell.reports.none();
  }
});
