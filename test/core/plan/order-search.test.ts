import { strict as assert } from 'node:assert';
import test from 'node:test';
import * as fc from 'fast-check';
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { STEPS_PER_SLICE } from '../../../src/core/lib/slice.ts';
import { SEARCH_STEPS_MAX } from '../../../src/core/plan/limits.ts';
import { planSchedule } from '../../../src/core/plan/preview/schedule.ts';
import { module, spec, succeeded, type ModuleSketch } from '../cell/support/cells.ts';
import { names, offers, PlannedCell } from './planned-cell.ts';

const MINUTE_MS = 60_000;

/** On two slots the longest first take 7 units, 3 + 2 + 2; the two long ones on one slot take 6. */
function five(unitMs = MINUTE_MS, last: ModuleSketch = {}): ModuleSpec[] {
  return [3, 3, 2, 2, 2].map((units, i) =>
    module(`${units}-${i}`, [], { durationMs: units * unitMs, ...(i === 4 ? last : {}) }),
  );
}

function twoSlots(): PlannedCell {
  const cell = new PlannedCell();
  cell.open('a', { capabilities: { slots: 1 } });
  cell.open('b', { capabilities: { slots: 1 } });
  return cell;
}

const units = (first: readonly string[]): string =>
  first
    .map((name) => name[0]!)
    .toSorted()
    .join();

test('the leader departs from critical path order when it finds a shorter schedule', () => {
  const { makespanMs, startsMs } = planSchedule(five(), { workers: 2, slots: 1 });
  assert.equal(makespanMs, 6 * MINUTE_MS);
  const predicted = five().flatMap(({ name }, i) => (startsMs[i] === 0 ? [name] : []));
  assert.equal(units(predicted), '2,3');
  const cell = twoSlots();
  const submit = { type: 'submit', now: cell.now, requestKey: 'k', spec: spec(five()) } as const;
  const index = cell.state.appliedIndex + 1;
  const first = cell.planner.planFirst(cell.state, submit, index, offers(cell.state), 10);
  assert.deepEqual(first.map((item) => five()[item.module]!.name).toSorted(), predicted.toSorted());
  cell.planner.settled(cell.state, first);
  cell.submit(five());
  assert.deepEqual(names(cell, cell.plan()).toSorted(), predicted.toSorted());
});

test('schedule optimisation counts only slots that the modules can use', () => {
  const sized = (requires: ModuleSketch['requires'] & object): ModuleSpec[] =>
    five().map(({ name, durationMs }) => module(name, [], { durationMs, requires }));
  const narrow = { policy: { priority: 5, parallelMax: 2, barrier: 'none' } } as const;
  for (const { makespanMs } of [
    planSchedule(sized({ cpu: 2 }), { workers: 2, slots: 3 }),
    planSchedule(sized({ memory: 400 }), { workers: 1, slots: 8, memory: 1000 }),
    planSchedule(five(), { workers: 4, slots: 1 }, undefined, narrow),
  ])
    assert.equal(makespanMs, 6 * MINUTE_MS);
});

test('the planner uses critical path order if optimisation would be inconclusive or too costly', () => {
  const begins = (cell: PlannedCell, modules: ModuleSpec[]): string => {
    const run = cell.submit(modules);
    const own = cell.plan().filter((item) => item.run === run);
    return units(names(cell, own));
  };
  assert.equal(begins(twoSlots(), five(0.01)), '3,3');
  assert.equal(begins(twoSlots(), five(MINUTE_MS, { requires: { cpu: 0.5 } })), '3,3');
  const limits = [{ key: 'one', max: 1 }];
  assert.equal(begins(twoSlots(), five(MINUTE_MS, { policy: { limits } })), '3,3');

  const shared = twoSlots();
  const third = shared.open('c', { capabilities: { slots: 1 } });
  shared.claim(shared.submit([module('other')]), 0, third);
  shared.plan();
  assert.equal(begins(shared, five()), '3,3');

  const begun = twoSlots();
  const run = begun.submit([...five(), module('done', [], { durationMs: MINUTE_MS })]);
  begun.result(run, 5, begun.claim(run, 5, offers(begun.state)[0]!.session), succeeded());
  begun.planner.rebuild(begun.state);
  assert.equal(units(names(begun, begun.plan())), '3,3');
});

/** The slow and obvious greedy schedule by remaining paths. */
function greedyMs(needs: readonly number[][], durations: readonly number[], slots: number): number {
  const paths = [...durations];
  for (let i = needs.length - 1; i >= 0; i--)
    for (const need of needs[i]!)
      paths[need] = Math.max(paths[need]!, durations[need]! + paths[i]!);
  const order = needs.map((_, i) => i).toSorted((a, b) => paths[b]! - paths[a]! || a - b);
  const running = new Map<number, number>();
  const done = new Set<number>();
  let now = 0;
  while (done.size < needs.length) {
    for (const i of order) {
      const isReady = !done.has(i) && !running.has(i) && needs[i]!.every((need) => done.has(need));
      if (isReady && running.size < slots) running.set(i, now + durations[i]!);
    }
    now = Math.min(...running.values());
    for (const [i, end] of running) if (end === now && running.delete(i)) done.add(i);
  }
  return now;
}

test('optimised schedules are never longer than greedy ones, even with ties and zero durations', () => {
  const sketch = fc.record({
    minutes: fc.integer({ min: 0, max: 6 }),
    needs: fc.array(fc.nat(), { maxLength: 2 }),
  });
  let shorter = 0;
  fc.assert(
    fc.property(
      fc.array(sketch, { minLength: 8, maxLength: 24 }),
      fc.integer({ min: 2, max: 4 }),
      (sketches, workers) => {
        const needs = sketches.map((each, i) =>
          i === 0 ? [] : [...new Set(each.needs.map((need) => need % i))],
        );
        const durations = sketches.map(({ minutes }) => minutes * MINUTE_MS);
        const { makespanMs } = planSchedule(
          needs.map((each, i) => module(`m${i}`, each)),
          { workers, slots: 1 },
          Float64Array.from(durations),
        );
        const greedy = greedyMs(needs, durations, workers);
        assert.ok(makespanMs <= greedy, `${makespanMs} > ${greedy}`);
        if (makespanMs < greedy) shorter++;
      },
    ),
    { numRuns: 150, seed: 21 },
  );
  assert.ok(shorter >= 5, `${shorter}`);
});

test('schedule optimisation is bounded and incremental, and stops when another run arrives', () => {
  // The last module needs all others, so that no schedule comes near the bound by which the search would end early.
  const wide = Array.from({ length: 5000 }, (_, i) =>
    module(`m${i}`, [], { durationMs: MINUTE_MS + ((i * 7919) % MINUTE_MS) }),
  );
  const all = module('all', [...wide.keys()], { durationMs: 60 * MINUTE_MS });
  const slices = (isDisturbed: boolean): number => {
    const cell = twoSlots();
    cell.submit([...wide, all]);
    let count = 0;
    for (; cell.planner.busy; count++) {
      if (isDisturbed && count === 3) cell.submit([module('small')]);
      cell.planner.advance();
    }
    return count;
  };
  const most = SEARCH_STEPS_MAX / STEPS_PER_SLICE;
  const alone = slices(false);
  assert.ok(alone >= most && alone < 1.3 * most, `${alone} slices`);
  assert.ok(slices(true) < most / 4);
});
