/** Tests the browser's model of a run: loading the run table and applying events. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { RunEventJson } from '../../../src/http/views/events.ts';
import type { RunTableJson } from '../../../src/http/views/runs.ts';
import { RunModel } from '../../../src/web/run/run-model.ts';
import { failureGroups } from '../../../src/web/run/graph/failure-groups.ts';

const submittedAt = '2026-03-01T12:00:00.000Z';

/** Returns a run table with modules in several phases. `shrink` has two items. */
function table(more: Partial<RunTableJson> = {}): RunTableJson {
  return {
    sequence: 10,
    run: { submittedAt } as RunTableJson['run'],
    params: {},
    nodes: ['anser'],
    modules: {
      name: ['list', 'shrink', 'publish', 'shrink[0]', 'shrink[1]'],
      phase: ['succeeded', 'failed', 'skipped', 'running', 'failed'],
      node: [0, -1, -1, 0, 0],
      attempt: [1, 0, 0, 1, 2],
      startedAfterMs: [5, -1, -1, 20, 20],
      durationMs: [10, 0, 0, 0, 30],
      readyAfterMs: [-1, -1, -1, -1, -1],
      filesMs: [0, 0, 0, 0, 0],
      beganMs: [0, 0, 0, 0, 0],
      needs: [[], [0], [1], [], []],
      itemOf: [-1, -1, -1, 1, 1],
    },
    failures: [],
    demands: [],
    artifacts: { count: 0, size: 0 },
    hasResults: true,
    ...more,
  };
}

function event(more: Partial<RunEventJson>): RunEventJson {
  return {
    sequence: 11,
    at: '2026-03-01T12:01:00.000Z',
    type: 'module',
    runId: '',
    runName: '',
    phase: 'running',
    module: 'shrink[0]',
    node: 'anser',
    attempt: 1,
    fence: 1,
    durationMs: 0,
    note: '',
    printed: false,
    items: null,
    ...more,
  };
}

test('the run page labels an item with its value, and search matches its label or index', () => {
  const itemNames = [{ of: 1, names: ['one.jpg, 3.10', ''] }];
  const model = new RunModel(table({ itemNames }));
  assert.deepEqual(model.titles, [
    'list',
    'shrink',
    'publish',
    'shrink (one.jpg, 3.10)',
    'shrink[1]',
  ]);
  const found = (text: string): number[] => model.matching({ text, state: '' });
  assert.deepEqual(found('(One'), [3]);
  assert.deepEqual(found('shrink[0]'), [3]);
  assert.deepEqual(found('shrink'), [3, 4]);
  assert.equal(model.positionOf('shrink[0]'), 3);
  assert.equal(new RunModel(table(), model).titles[3], 'shrink[0]', 'the table has no item names');
});

test('a foreach module is replaced by its items in counts and lists', () => {
  const model = new RunModel(table());
  assert.equal(model.size, 4);
  assert.deepEqual(
    [model.counts.done, model.counts.running, model.counts.failed, model.counts.skipped],
    [1, 1, 1, 1],
  );
  assert.deepEqual(
    model.matching({ text: 'SHRINK', state: '' }).map((position) => model.names[position]),
    ['shrink[0]', 'shrink[1]'],
  );
  assert.deepEqual(model.matching({ text: 'shrink', state: 'failed' }), [4]);
});

test('the web UI refetches a run without results when its first item succeeds, but not for later items', () => {
  const success = event({ phase: 'succeeded' });
  assert.equal(new RunModel(table({ hasResults: false })).apply(success), true);
  assert.equal(new RunModel(table({ hasResults: true })).apply(success), false);
  const { modules } = table();
  const later = table({
    hasResults: false,
    modules: { ...modules, phase: modules.phase.with(4, 'succeeded') },
  });
  assert.equal(new RunModel(later).apply(success), false);
});

test('looking up a module by name finds items that were added by a refresh', () => {
  const { modules } = table();
  const first = (count: number) =>
    Object.fromEntries(
      Object.entries(modules).map(([name, column]) => [name, column.slice(0, count)]),
    ) as unknown as typeof modules;
  const before = new RunModel(table({ modules: first(4) }));
  assert.equal(before.positionOf('shrink[1]'), undefined);
  assert.deepEqual(before.matching({ text: 'shrink[1]', state: '' }), []);
  const after = new RunModel(table(), before);
  assert.equal(after.positionOf('shrink[1]'), 4);
  assert.deepEqual(after.matching({ text: 'shrink[1]', state: '' }), [4]);
  assert.equal(new RunModel(table(), after).positionOf('shrink[1]'), 4);
  assert.equal(after.positionOf(''), undefined);
});

test('the run page defaults missing module times to 0', () => {
  const model = new RunModel(table());
  const at = Date.parse(submittedAt);
  assert.deepEqual([...model.startedAt], [at + 5, 0, 0, at + 20, at + 20]);
  assert.deepEqual([...model.readyAt, ...model.beganMs], Array(10).fill(0));
});

test('the run page applies new module events and ignores stale ones', () => {
  const model = new RunModel(table());
  const done = { phase: 'succeeded', node: 'branta', durationMs: 700 } as const;
  assert.equal(model.apply(event({ ...done, sequence: 10 })), false);
  assert.equal(model.counts.running, 1);
  assert.equal(model.apply(event(done)), false);
  assert.deepEqual([model.counts.running, model.counts.done], [0, 2]);
  assert.deepEqual([model.nodeOf(3), model.durations[3], model.sequence], ['branta', 700, 11]);
});

test('the web UI refetches a run when modules or failure logs are missing from its data', () => {
  const model = new RunModel(table());
  assert.equal(model.apply(event({ items: 3, module: 'publish' })), true);
  assert.equal(model.apply(event({ sequence: 12, module: 'unheard of' })), true);
  assert.equal(model.apply(event({ sequence: 13, phase: 'failed' })), true);
  assert.equal(
    model.apply(event({ sequence: 14, type: 'run', phase: 'paused', module: '' })),
    true,
  );
});

test('further failures do not make the web UI refetch a run whose failure list is full', () => {
  const failures = Array.from({ length: 50 }, () => ({
    module: 4,
    tail: '',
    exitCode: 1,
    note: '',
    error: null,
  }));
  const model = new RunModel(table({ failures }));
  assert.equal(model.apply(event({ phase: 'failed' })), false);
  assert.equal(model.counts.failed, 2);
});

test('failed modules are grouped if their logs end with the same line', () => {
  const failure = (module: number, tail: string) => ({
    module,
    tail,
    exitCode: 1,
    note: '',
    error: { code: 'MODULE_EXIT', message: 'exit code 1' },
  });
  const model = new RunModel(
    table({
      failures: [
        failure(1, 'the item failed'),
        failure(0, 'other words'),
        failure(3, 'frame 12\nno room for frame 12\n'),
        failure(4, 'frame 7\nno room for frame 7'),
      ],
    }),
  );
  assert.deepEqual(
    failureGroups(model).map(({ modules }) => modules),
    [[0], [3, 4]],
  );
  const named = new RunModel(
    table({
      itemNames: [{ of: 1, names: ['one.jpg', 'two.jpg'] }],
      failures: [failure(3, 'one.jpg is no picture'), failure(4, 'two.jpg is no picture')],
    }),
  );
  assert.deepEqual(
    failureGroups(named).map(({ modules }) => modules),
    [[3, 4]],
  );
});

test('fatal failures are listed before identical allowed failures', () => {
  const failure = { exitCode: 1, error: null, tail: 'no', note: '' };
  const model = new RunModel(
    table({
      terms: [{ module: 1, continueOnError: true }],
      failures: [3, 0].map((module) => ({ ...failure, module })),
    }),
  );
  assert.deepEqual(
    failureGroups(model).map(({ modules, mayFail }) => [modules, mayFail]),
    [
      [[0], false],
      [[3], true],
    ],
  );
});
