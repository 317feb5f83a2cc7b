/** Claims that were executed and wait for copies of their files: they hold nothing, and give nothing back twice. */
import { strict as assert } from 'node:assert';
import test from 'node:test';
import { hedgeProblem } from '../../../../../src/core/cell/rules/executions/hedges.ts';
import { fromSections, toSections } from '../../../../../src/core/cell/snapshot/snapshot.ts';
import { nodeId, type Fence, type RunNumber } from '../../../../../src/core/lib/ids.ts';
import { failed, hooks, module } from '../../support/cells.ts';
import { Files, left, makes } from '../../support/files-cells.ts';
import { Invariants } from '../../support/invariants.ts';

const frame = module('frame', [], { ...makes([], 'o'), requires: { cpu: 4, memory: 8_000 } });
/** Any cpu slot and byte that the sessions have reserved. */
const used = (cell: Files): number[] =>
  [...cell.state.sessions.values()].flatMap(({ milliCpuUsed, memoryUsed }) => [
    milliCpuUsed,
    memoryUsed,
  ]);

/** A render that takes all of node a has ended there, and its file is being copied. */
class Rendered extends Files {
  readonly run: RunNumber;
  readonly fence: Fence;

  constructor(names = 'ab', sketch = frame) {
    super(names);
    this.run = this.submit(
      [sketch, { ...sketch, name: 'next' }, { ...sketch, name: 'third' }],
      undefined,
      'p',
      { parallelMax: 1 },
    );
    this.fence = this.claim(this.run, 0, this.sessions['a']!);
    assert.equal(this.deliver(this.run, 0, this.fence, left('o'), 'a'), 'needCopies');
    assert.equal(
      this.claim(this.run, 1, this.sessions['a']!),
      0,
      'until somebody says that it waits, it holds its slots',
    );
    this.told(this.fence);
  }

  told(...fences: Fence[]): void {
    this.apply({ type: 'committing', session: this.sessions['a']!, fences });
    new Invariants().check(this.state);
  }
}

test('a module awaiting artifact replication releases its CPU, memory, mutex and parallelism slot', () => {
  const cell = new Rendered('ab', {
    ...frame,
    policy: { priority: 0, limits: [{ key: 'licence', max: 1 }], hedgeFactor: 0 },
  });
  assert.deepEqual(cell.events, [
    { type: 'awaitingCopies', run: cell.run, module: 0, fence: cell.fence },
  ]);
  assert.deepEqual(
    [cell.module(cell.run, 0).phase, cell.module(cell.run, 0).session, used(cell)],
    ['claimed', cell.sessions['a'], [0, 0, 0, 0]],
  );
  const next = cell.claim(cell.run, 1, cell.sessions['a']!);
  assert.notEqual(next, 0);
  assert.deepEqual(
    [used(cell), cell.claim(cell.run, 2, cell.sessions['b']!)],
    [[4_000, 8_000, 0, 0], 0],
  );
  assert.equal(cell.deliver(cell.run, 0, cell.fence, left('o'), 'ab'), 'accepted');
  assert.deepEqual(used(cell), [4_000, 8_000, 0, 0], 'it gives nothing back a second time');
  assert.deepEqual(
    [cell.state.awaitingCopies.size, [...cell.state.permits.keys()]],
    [0, ['licence']],
  );
});

test('an execution awaiting artifact replication frees its resources exactly once, however it ends', () => {
  const ends: Record<string, (cell: Rendered) => unknown> = {
    result: (cell) => cell.deliver(cell.run, 0, cell.fence, left('o'), 'ab'),
    'lost files': (cell) => cell.deliver(cell.run, 0, cell.fence, failed('OUTPUT_LOST'), 'a'),
    timeout: (cell) =>
      cell.apply({
        type: 'release',
        claims: [{ run: cell.run, module: 0, fence: cell.fence }],
        reason: 'timeout',
      }),
    cancel: (cell) => cell.apply({ type: 'cancel', run: cell.run, reason: '' }),
    'the end of its session': (cell) => cell.gone('a'),
    'a new process': (cell) => cell.open('a', { bootId: 'other' }),
    'a drained node that leaves': (cell) => [
      cell.apply({ type: 'nodeDrain', node: nodeId('a'), on: true }),
      cell.apply({ type: 'sessionExpire', session: cell.sessions['a']!, reason: 'left' }),
    ],
  };
  for (const [name, end] of Object.entries(ends)) {
    for (const isRestored of [false, true]) {
      const cell = new Rendered('ab', {
        ...frame,
        policy: { priority: 0, limits: [{ key: 'licence', max: 1 }], hedgeFactor: 0 },
      });
      if (isRestored) cell.restored();
      end(cell);
      new Invariants().check(cell.state);
      assert.deepEqual(
        [
          used(cell).filter((amount) => amount !== 0),
          cell.state.awaitingCopies.size,
          cell.state.permits.size,
          cell.state.ending.size,
        ],
        [[], 0, 0, 0],
        name,
      );
    }
  }
});

test('a module awaiting artifact replication holds no resources after its node reconnects, unless the session expired', () => {
  const cell = new Rendered();
  const running = [{ run: cell.run, module: 0, fence: cell.fence }];
  cell.sessions['a'] = cell.open('a', { running });
  assert.deepEqual(
    [cell.module(cell.run, 0).session, used(cell), cell.state.awaitingCopies.size],
    [cell.sessions['a'], [0, 0, 0, 0], 1],
  );
  cell.gone('a');
  cell.sessions['a'] = cell.open('a', { running });
  assert.deepEqual(
    [cell.module(cell.run, 0).phase, used(cell), cell.state.awaitingCopies.size],
    ['claimed', [0, 0, 4_000, 8_000], 0],
  );
  cell.told(cell.fence);
  assert.deepEqual(used(cell), [0, 0, 0, 0]);
});

test('a node limits how many modules can release their slots while awaiting artifact replication', () => {
  const cell = new Rendered();
  const next = cell.claim(cell.run, 1, cell.sessions['a']!);
  cell.told(next, next);
  assert.deepEqual([cell.events, used(cell)], [[], [4_000, 8_000, 0, 0]]);
  cell.deliver(cell.run, 0, cell.fence, left('o'), 'ab');
  cell.told(next, next);
  assert.deepEqual([cell.events.length, used(cell)], [1, [0, 0, 0, 0]]);
});

test('a replication report is ignored if it is a duplicate or its claim is unknown or held by another node', () => {
  const cell = new Rendered();
  cell.told(cell.fence, cell.fence + 1, 0);
  cell.apply({ type: 'committing', session: cell.sessions['b']!, fences: [cell.fence] });
  cell.apply({ type: 'committing', session: 99, fences: [cell.fence] });
  assert.deepEqual([cell.events, used(cell)], [[], [0, 0, 0, 0]]);
});

test('does not hedge a module that is awaiting artifact replication', () => {
  const cell = new Rendered('ab', {
    ...frame,
    policy: { priority: 0, limits: [], hedgeFactor: 2 },
  });
  assert.equal(
    hedgeProblem(
      cell.state,
      cell.module(cell.run, 0),
      cell.state.sessions.get(cell.sessions['b']!),
    ),
    'the first execution has already finished',
  );
});

test('reports a snapshot as damaged if it refers to a nonexistent claim', () => {
  const { header, runs } = toSections(new Rendered().state);
  const damaged = (header as unknown[]).map((field) =>
    Array.isArray(field) && field.length === 1 && typeof field[0] === 'number'
      ? [field[0] + 1]
      : field,
  );
  assert.notDeepEqual(damaged, header);
  assert.throws(
    () =>
      fromSections(
        damaged as never,
        runs.map(({ encode: plain }) => plain()),
        hooks,
      ),
    { code: 'LOG_DAMAGED' },
  );
});
