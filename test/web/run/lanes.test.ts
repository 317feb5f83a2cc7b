/** Tests the assignment of executions to timeline lanes, and the geometry of the charts. */
import assert from 'node:assert/strict';
import test from 'node:test';
import fc from 'fast-check';
import { Bars } from '../../../src/web/run/timeline/bars.ts';
import { timesOf } from '../../../src/web/run/timeline/executions.ts';
import { lanesOf } from '../../../src/web/run/timeline/lanes.ts';
import { Squares } from '../../../src/web/run/squares.ts';
import { TimeAxis } from '../../../src/web/run/timeline/time-axis.ts';
import { runOf, submittedAt, type TestModule } from '../support/run.ts';

const idle = new Map<string, number>();

function lanes(modules: readonly TestModule[], slots = idle, now = 0): string[] {
  const model = runOf(modules);
  return lanesOf(model, timesOf(model, submittedAt + now), slots).map(
    (lane) => `${lane.name}: ${lane.executions.map((module) => model.names[module]).join(' ')}`,
  );
}

test('the run timeline shows concurrent modules in separate rows, grouped by node', () => {
  assert.deepEqual(
    lanes([
      { name: 'a', from: 0, to: 10 },
      { name: 'b', from: 5, to: 20 },
      { name: 'c', from: 10, to: 12 },
      { name: 'd', from: 1, to: 2, node: 'alca' },
    ]),
    ['alca: d', 'anser: a c', 'anser: b'],
  );
});

test('the run timeline draws a running module up to the current time and omits retrying or cached modules', () => {
  const modules: TestModule[] = [
    { name: 'running', from: 10, phase: 'running' },
    { name: 'again', from: 10, phase: 'ready' },
    { name: 'cached', from: 10, phase: 'cached' },
    { name: 'quick', from: 20, to: 20 },
  ];
  const { from, to, end } = timesOf(runOf(modules), submittedAt + 50);
  assert.deepEqual(
    [...from].map((at) => at > 0),
    [true, false, false, true],
  );
  assert.deepEqual([to[0], end], [submittedAt + 50, submittedAt + 50]);
});

test('the run timeline shows unused slots as empty rows', () => {
  const slots = new Map([
    ['anser', 2],
    ['branta', 1],
  ]);
  assert.deepEqual(lanes([{ name: 'a', from: 0, to: 10 }], slots), [
    'anser: a',
    'anser: ',
    'branta: ',
  ]);
});

test('the run timeline uses as many rows as the peak concurrency, and its bars never overlap', () => {
  const span = fc.tuple(fc.nat(200), fc.integer({ min: 1, max: 50 }));
  fc.assert(
    fc.property(fc.array(span, { maxLength: 80 }), (spans) => {
      const model = runOf(
        spans.map(([from, length], i) => ({ name: `m${i}`, from, to: from + length })),
      );
      const times = timesOf(model, 0);
      const found = lanesOf(model, times, idle);
      const most = Math.max(
        0,
        ...spans.map(
          ([at]) => spans.filter(([from, length]) => from <= at && at < from + length).length,
        ),
      );
      assert.equal(found.length, most);
      assert.equal(found.flatMap(({ executions }) => executions).length, spans.length);
      for (const { executions } of found)
        for (const [index, module] of executions.slice(1).entries())
          assert.ok(times.to[executions[index]!]! <= times.from[module]!);
    }),
  );
});

test('each bar in the run timeline can be selected with the pointer or the arrow keys', () => {
  const model = runOf([
    { name: 'a', from: 0, to: 50 },
    { name: 'b', from: 0, to: 10 },
    { name: 'c', from: 60, to: 100 },
  ]);
  const times = timesOf(model, 0);
  const bars = new Bars(
    lanesOf(model, times, idle),
    times,
    new TimeAxis({ from: times.begin, to: times.end }, 100, 1100),
  );
  for (const module of [0, 1, 2]) {
    const { x, y, width, height } = bars.boxOf(module)!;
    assert.equal(bars.at(x + width / 2, y + height / 2), module);
  }
  assert.equal(bars.at(900, bars.topOf(1) + 1) === undefined, bars.boxOf(2)!.y !== bars.topOf(1));
  assert.equal(bars.next(undefined, 'ArrowRight'), 0);
  assert.equal(bars.next(0, 'ArrowDown'), 1);
  assert.equal(bars.next(1, 'ArrowUp'), 0);
  assert.equal(bars.next(1, 'ArrowLeft'), 1);
});

test('the module grid fits up to 100,000 modules into a limited height', () => {
  const all = Array.from({ length: 10_000 }, (_, module) => module);
  for (const width of [330, 1100]) {
    const squares = new Squares(all, width);
    assert.ok(squares.height <= 335 && squares.side >= 3, `${squares.side} ${squares.height}`);
    for (const module of [0, 99, 5000, 9999]) {
      const { x, y, width: side } = squares.boxOf(module)!;
      assert.ok(x + side <= width && y + side <= squares.height);
      assert.equal(squares.at(x + 1, y + 1), module);
    }
    assert.equal(squares.at(width + 5, 0), undefined);
    assert.equal(squares.next(5000, 'ArrowRight'), 5001);
    assert.equal(squares.next(squares.next(5000, 'ArrowDown'), 'ArrowUp'), 5000);
    assert.equal(squares.next(0, 'ArrowUp'), 0);
  }
  const many = new Squares(
    Array.from({ length: 100_000 }, (_, module) => module),
    1100,
  );
  assert.deepEqual([many.side, many.height <= 400], [2, true]);
});
