/** Two sides of a partition take independent rows to random points, and then merge. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Prng } from '../../../../sim/kernel/prng.ts';
import { withRows } from '../../../../sim/workload/rows.ts';
import type { ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import { moduleName } from '../../../../src/core/cell/state/accessors.ts';
import { isCleanup } from '../../../../src/core/cell/state/failed-values/rule.ts';
import { producersOf } from '../../../../src/core/cell/state/foreach.ts';
import { hasNoteCode } from '../../../../src/core/cell/state/notes/note-codes.ts';
import type { ModuleRecord, RunRecord } from '../../../../src/core/cell/state/state.ts';
import { cellId, type CellId } from '../../../../src/core/lib/ids.ts';
import { byTier } from '../../../support/tiers.ts';
import { cellName, failed, module, spec } from '../support/cells.ts';
import { left, makes } from '../support/files-cells.ts';
import { copyOf, goOn, handOver } from '../support/halves.ts';
import { Rows, stage } from '../support/row-cells.ts';

/** Returns the items of its dependencies that have a row in common with a module or item. */
function inputsOf(
  { run, template, item }: ModuleRecord,
  modules: readonly ModuleSpec[],
): ModuleRecord[] {
  const rowsOf = (at: number, index: number): number[] =>
    modules[at]!.groups?.ofRows.flatMap((group, row) => (group === index ? row : [])) ?? [index];
  const own = rowsOf(template, item);
  return modules[template]!.needs.flatMap((need) => producersOf(run, need)).filter(
    (other) =>
      item === -1 ||
      other.item === -1 ||
      rowsOf(other.template, other.item).some((row) => own.includes(row)),
  );
}

function inputsText(record: ModuleRecord, modules: readonly ModuleSpec[]): string {
  return inputsOf(record, modules)
    .map(({ outcome }) => JSON.stringify(outcome?.values['n'] ?? null))
    .join();
}

/** Whether an ancestor was skipped as a whole, which counts even behind a module with `always()`. */
function followsSkip(run: RunRecord, at: number, modules: readonly ModuleSpec[]): boolean {
  return modules[at]!.needs.some((need) => {
    const record = run.modules[need]!;
    const wasSkipped = record.phase === 'skipped' || isCleanupOfOtherSide(record, modules);
    return wasSkipped || followsSkip(run, need, modules);
  });
}

/** A merge records a cleanup that ran for an overruled failure, but its dependants saw it as skipped. */
function isCleanupOfOtherSide(record: ModuleRecord, modules: readonly ModuleSpec[]): boolean {
  return isCleanup(modules[record.template]!) && record.note.endsWith('recorded it as skipped');
}

/** Runs ready modules. Each result records its inputs, and often differs between two executions. */
function advance(cell: Rows, random: Prng, steps: number, failureRate: number): void {
  for (let step = 0; step < steps; step++) {
    cell.decide();
    const { modules, spec: own } = cell.run;
    const ready = modules.filter(({ phase }) => phase === 'ready');
    if (ready.length === 0) return;
    const next = random.pick(ready);
    const values = { n: random.int(0, 1), from: inputsText(next, own.modules) };
    const outcome = random.chance(failureRate) ? failed() : { ...left('o'), values };
    cell.now += 100_000;
    const fence = cell.claim(cell.number, next.index, cell.sessions['a']!);
    if (fence !== 0) cell.deliver(cell.number, next.index, fence, outcome, 'ab');
  }
}

function sideOf(origin: Rows, modules: readonly ModuleSpec[], name: CellId): Rows {
  const copy = copyOf(origin);
  goOn(copy, [], { agreed: origin.index, name });
  const { state, now, index } = copyOf(copy);
  const side = Object.assign(new Rows(modules), { state, now, index });
  side.apply({ type: 'rival', cell: cellName, to: 'gone' });
  for (const node of 'ab') side.sessions[node] = side.open(node);
  return side;
}

test('a merged run ends, and succeeds only with every row made from its recorded inputs [both]', () => {
  let successes = 0;
  const seeds = byTier(20, 1500);
  for (let seed = 0; seed < seeds; seed++) {
    const random = new Prng(`merged-rows/${seed}`);
    const modules = withRows(random, spec([module('first', [], makes([], 'o'))])).modules.map(
      ({ cache: _cache, continueOnError: _mayFail, ...one }) => ({
        ...one,
        retry: { ...one.retry, attempts: 1 },
      }),
    );
    const origin = new Rows(modules);
    advance(origin, random, random.int(0, 3), 0);
    if (origin.run.summary) continue;
    const [target, source] = ['1', '2'].map((digit) => {
      const side = sideOf(origin, modules, cellId(digit.repeat(32)));
      advance(side, random, random.int(0, 16), random.pick([0, 0.2]));
      return side;
    }) as [Rows, Rows];
    handOver(source.state, target);
    target.apply({ type: 'rival', cell: source.state.cellId as CellId, to: 'gone' });
    const counts = (): number[] => target.run.modules.map(({ waitingOn }) => waitingOn);
    const before = counts();
    target.restored();
    assert.deepEqual(counts(), before, `seed ${seed}`);
    advance(target, random, 100, 0);
    const { run } = target;
    assert.ok(run.summary, `seed ${seed} is stuck: ${target.phases(run.number)}`);
    if (run.phase !== 'succeeded') continue;
    successes++;
    const isWarned = run.modules.some((one) => hasNoteCode(one, 'usedResultDiscarded'));
    for (const record of run.modules) {
      if (run.expansions.has(record.index)) continue;
      const where = `seed ${seed}: ${moduleName(record)}`;
      if (record.phase !== 'succeeded') {
        const isLeftOut =
          modules[record.template]!.condition !== undefined ||
          (record.item !== -1 &&
            inputsOf(record, modules).some(({ phase }) => phase === 'skipped')) ||
          followsSkip(run, record.template, modules);
        assert.ok(record.phase === 'skipped' && isLeftOut, `${where} is ${record.phase}`);
        continue;
      }
      const involved = [record, ...inputsOf(record, modules)];
      if (isWarned || involved.some((one) => isCleanupOfOtherSide(one, modules))) continue;
      assert.equal(record.outcome!.values['from'], inputsText(record, modules), where);
    }
  }
  assert.ok(successes > seeds / 4);
});

test('an overruled failure lets the gather run, even if the last stage lacks that row', () => {
  const modules = [
    stage('trim', [], 2),
    stage('align', [0], 1),
    module('gather', [1]),
    module('other', []),
  ];
  const origin = new Rows(modules);
  const [target, source] = ['1', '2'].map((digit) =>
    sideOf(origin, modules, cellId(digit.repeat(32))),
  ) as [Rows, Rows];
  target.end('trim[0] align[0]');
  target.end('trim[1]', failed());
  // A module in progress makes the merge keep the record with the failure.
  target.claim(target.number, target.named('other').index, target.sessions['a']!);
  source.claim(source.number, source.named('trim[1]').index, source.sessions['a']!);
  source.end('trim[0]');
  handOver(source.state, target);
  assert.equal(target.restored().phasesOf('align'), 'succeeded');
  assert.equal(target.phasesOf('gather'), 'waiting');
});
