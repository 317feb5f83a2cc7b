/** The life of a run: Submit, retries, failure of branches, Cancel, summary, Retire, Close. */
import { strict as assert } from 'node:assert';
import test from 'node:test';
import { findRun, runsNewestFirst } from '../../../../src/core/cell/state/accessors.ts';
import { apply } from '../../../../src/core/cell/cell.ts';
import { retirable } from '../../../../src/core/cell/retention/due.ts';
import { learnedDurationMs } from '../../../../src/core/cell/state/history/duration-history.ts';
import * as limits from '../../../../src/core/cell/spec/limits.ts';
import { createCell } from '../../../../src/core/cell/state/state.ts';
import type {
  Command,
  ModuleSpec,
  Outcome,
  RunSpec,
} from '../../../../src/core/cell/spec/types.ts';
import { cellId, nodeId } from '../../../../src/core/lib/ids.ts';
import {
  agesAt,
  TestCell,
  failed,
  hooks,
  module,
  spec,
  start,
  succeeded,
} from '../support/cells.ts';

test('a module starts as soon as its own dependencies finish', () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const run = cell.submit([module('a'), module('b'), module('c', [0]), module('d', [0, 1])]);
  cell.result(run, 0, cell.claim(run, 0, session), succeeded());
  assert.deepEqual(
    cell.state.runs.get(run)!.modules.map(({ phase }) => phase),
    ['succeeded', 'ready', 'ready', 'waiting'],
  );
});

test('a run is queued until its first claim, and succeeds when all its modules have succeeded', () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const run = cell.submit([module('a'), module('b', [0])]);
  assert.equal(cell.phase(run), 'queued');
  cell.now += 10;
  cell.result(run, 0, cell.claim(run, 0, session), succeeded());
  assert.equal(cell.phase(run), 'running');
  cell.now += 10;
  cell.result(run, 1, cell.claim(run, 1, session), succeeded());
  const { phase, submittedAt, startedAt, finishedAt, reason } = cell.state.runs.get(run)!;
  assert.deepEqual(
    [phase, submittedAt, startedAt, finishedAt, reason],
    ['succeeded', start, start + 10, start + 20, ''],
  );
  assert.deepEqual(cell.events.at(-1), {
    type: 'runFinal',
    run,
    runId: cell.state.runs.get(run)!.runId,
    phase: 'succeeded',
    at: start + 20,
  });
});

test('when a module fails, its descendants are skipped and the run fails after independent branches finish', () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const run = cell.submit([
    module('a'),
    module('b'),
    module('c', [0]),
    module('d', [2, 1]),
    module('e', [1]),
  ]);
  cell.result(run, 0, cell.claim(run, 0, session), failed());
  assert.deepEqual(
    cell.state.runs.get(run)!.modules.map(({ phase }) => phase),
    ['failed', 'ready', 'skipped', 'skipped', 'waiting'],
  );
  assert.equal(cell.module(run, 3).note, 'needs a, which failed');
  cell.result(run, 1, cell.claim(run, 1, session), succeeded());
  assert.equal(cell.phase(run), 'running');
  cell.result(run, 4, cell.claim(run, 4, session), succeeded());
  assert.deepEqual(
    [cell.phase(run), cell.state.runs.get(run)!.reason],
    ['failed', 'a failed: MODULE_EXIT'],
  );
});

test('retry delays use capped exponential backoff in whole milliseconds', () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const run = cell.submit([
    module('a', [], { retry: { attempts: 5, backoffMs: 1_000, factor: 3, capMs: 8_000 } }),
  ]);
  const waits: number[] = [];
  for (let attempt = 1; attempt <= 4; attempt++) {
    const fence = cell.claim(run, 0, session);
    assert.equal(cell.module(run, 0).attempt, attempt);
    cell.result(run, 0, fence, failed());
    waits.push(cell.module(run, 0).notBefore - cell.now);
    cell.now += waits.at(-1)! - 1;
    assert.equal(cell.claim(run, 0, session), 0, 'one ms early');
    cell.now += 1;
  }
  assert.deepEqual(waits, [1_000, 3_000, 8_000, 8_000]);
  cell.result(run, 0, cell.claim(run, 0, session), failed());
  assert.equal(cell.phase(run), 'failed');
});

test('`only` and `never` select which failures are retried', () => {
  const exit = (exitCode: number): Outcome => ({ ...failed(), exitCode });
  const stopped = { ...failed('MODULE_TIMEOUT'), exitCode: 75 };
  const starved = (exitCode: number | null): Outcome => ({ ...failed('MODULE_MEMORY'), exitCode });
  const cases: [Partial<ModuleSpec['retry']>, Outcome, boolean][] = [
    [{ only: ['75'] }, exit(75), true],
    [{ only: ['75'] }, exit(1), false],
    [{ only: ['75'] }, stopped, false],
    [{ only: ['MODULE_TIMEOUT'] }, stopped, true],
    [{ never: ['2'] }, exit(2), false],
    [{ never: ['2'] }, exit(1), true],
    [{ never: ['75'] }, stopped, true],
    [{ only: ['MODULE_EXIT'], never: ['2'] }, exit(2), false],
    [{ only: ['MODULE_EXIT'], never: ['2'] }, exit(3), true],
    [{ only: ['137'] }, starved(137), true],
    [{ only: ['MODULE_EXIT'] }, starved(137), true],
    [{ only: ['MODULE_SIGNAL'] }, starved(null), true],
    [{ only: ['MODULE_MEMORY'] }, starved(2), true],
    [{ only: ['75'] }, starved(137), false],
    [{ never: ['MODULE_MEMORY'] }, starved(null), false],
    [{ only: ['MODULE_THREW'], memoryFactor: 2 }, starved(null), true],
    [{ only: ['MODULE_THREW'], memoryFactor: 2 }, starved(137), false],
  ];
  for (const [retry, outcome, isAgain] of cases) {
    const cell = new TestCell();
    const run = cell.submit([module('a', [], { retry: { attempts: 3, ...retry } })]);
    cell.result(run, 0, cell.claim(run, 0, cell.open('a')), outcome);
    const { phase, note } = cell.module(run, 0);
    const what = JSON.stringify([retry, outcome.error?.code, outcome.exitCode]);
    assert.equal(phase, isAgain ? 'ready' : 'failed', what);
    assert.equal(note.includes('`retry` says not to try again'), !isAgain, what);
  }
});

test("jitter scales each module's retry delay by a factor in [0.5, 1.5)", () => {
  const cell = new TestCell();
  const session = cell.open('a', { capabilities: { slots: 200 } });
  const run = cell.submit(
    Array.from({ length: 100 }, (_, i) =>
      module(`m${i}`, [], { retry: { attempts: 2, backoffMs: 10_000, jitter: true } }),
    ),
  );
  const items = Array.from({ length: 100 }, (_, index) => ({
    run,
    module: index,
    generation: 1,
    fence: cell.claim(run, index, session),
    inputsHash: '',
    outcome: failed(),
  }));
  cell.apply({ type: 'results', jitter: 0.25, items });
  const waits = items.map(({ module: index }) => cell.module(run, index).notBefore - cell.now);
  assert.ok(waits.every((wait) => wait >= 5_000 && wait < 15_001));
  assert.ok(new Set(waits).size > 90);
  const mean = waits.reduce((sum, wait) => sum + wait, 0) / waits.length;
  assert.ok(mean > 8_500 && mean < 11_500, `mean ${mean}`);
});

test('cancelling a run ends its unfinished modules and notifies their nodes, and cannot be repeated', () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const run = cell.submit([module('a'), module('b'), module('c', [0])]);
  cell.result(run, 0, cell.claim(run, 0, session), succeeded());
  const fence = cell.claim(run, 1, session);
  cell.apply({ type: 'cancel', run, reason: 'not needed' });
  assert.deepEqual(cell.events[0], {
    type: 'claimEnded',
    run,
    module: 1,
    fence,
    session,
    why: 'cancelled',
  });
  const record = cell.state.runs.get(run)!;
  assert.deepEqual(
    [record.phase, record.reason, record.modules.map(({ phase }) => phase).join()],
    ['cancelled', 'not needed', 'succeeded,cancelled,cancelled'],
  );
  assert.deepEqual([cell.claim(run, 1, session), cell.claim(run, 2, session)], [0, 0]);
  assert.equal(cell.refusal({ type: 'cancel', run, reason: '' }), 'RUN_FINAL');
  assert.equal(cell.refusal({ type: 'cancel', run: 12_345, reason: '' }), 'RUN_NOT_FOUND');
});

test("a finished run keeps its modules' names, dependencies and results, but not their commands", () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const run = cell.submit([
    module('a', [], { action: { type: 'run', command: 'make all' }, env: { A: 'b' } }),
    module('b', [0]),
  ]);
  cell.result(run, 0, cell.claim(run, 0, session), succeeded({ out: 1 }));
  assert.equal(cell.state.runs.get(run)!.spec.modules[0]!.env['A'], 'b');
  cell.result(run, 1, cell.claim(run, 1, session), failed());
  const record = cell.state.runs.get(run)!;
  assert.deepEqual(
    [record.summary, record.spec.modules.map(({ name, needs }) => [name, needs])],
    [
      true,
      [
        ['a', []],
        ['b', [0]],
      ],
    ],
  );
  assert.deepEqual(
    [record.spec.modules[0]!.action, record.spec.modules[0]!.env],
    [{ type: 'run', command: '' }, {}],
  );
  assert.deepEqual(
    [
      record.modules[0]!.outcome?.values,
      record.modules[0]!.nodeId,
      record.modules[1]!.outcome?.tail,
    ],
    [{ out: 1 }, 'a', 'last words'],
  );
});

test('run retention removes only finished runs', () => {
  const cell = new TestCell();
  const live = cell.submit([module('a')]);
  const done = cell.submit([module('a')]);
  cell.apply({ type: 'cancel', run: done, reason: '' });
  assert.equal(cell.refusal({ type: 'remove', run: live }), 'RUN_LIVE');
  assert.equal(cell.refusal({ type: 'remove', run: 777 }), 'RUN_NOT_FOUND');
  cell.apply({ type: 'retire', runs: [live, done, 777, NaN] });
  assert.deepEqual([...cell.state.runs.keys()], [live]);
  assert.deepEqual(
    cell.events.map((event) => event.type),
    ['runRetired'],
  );
  assert.equal(cell.state.finishedModules, 0);
});

test('run retention selects the oldest runs when the age or module count limit is exceeded', () => {
  const cell = new TestCell();
  const runs: number[] = [];
  for (let i = 0; i < 3; i++) {
    cell.now += 1_000;
    runs.push(cell.submit([module('a')]));
    cell.apply({ type: 'cancel', run: runs[i]!, reason: '' });
  }
  const dueAt = (now: number): number[] =>
    retirable(cell.state, agesAt(now)).map(({ run }) => run.number);
  assert.deepEqual(dueAt(cell.now), []);
  assert.deepEqual(dueAt(start + 2_000 + limits.FINISHED_AGE_MAX_MS + 1), runs.slice(0, 2));
  cell.state.finishedModules = limits.FINISHED_MODULES_MAX + 1;
  assert.deepEqual(dueAt(cell.now), runs.slice(0, 1));
});

const module0 = module('a');
const badSpecs: readonly (readonly [string, string, RunSpec])[] = [
  ['no modules', 'PIPELINE_INVALID', spec([])],
  ['no name', 'PIPELINE_INVALID', spec([module0], '')],
  ['a cycle', 'PIPELINE_INVALID', spec([module('a', [1]), module('b', [0])])],
  ['a module that needs itself', 'PIPELINE_INVALID', spec([module('a', [0])])],
  ['a missing dependency', 'PIPELINE_INVALID', spec([module('a', [7])])],
  ['an invalid dependency index', 'PIPELINE_INVALID', spec([module('a'), module('b', [0.5])])],
  ['a duplicate dependency', 'PIPELINE_INVALID', spec([module('a'), module('b', [0, 0])])],
  ['a duplicate name', 'PIPELINE_INVALID', spec([module('a'), module('a')])],
  [
    'too many modules',
    'LIMIT_EXCEEDED',
    spec(Array.from({ length: limits.MODULES_PER_RUN_MAX + 1 }, () => module0)),
  ],
  [
    'a long command',
    'REQUEST_TOO_LARGE',
    spec([
      module('a', [], {
        action: { type: 'run', command: 'x'.repeat(limits.COMMAND_LENGTH_MAX + 1) },
      }),
    ]),
  ],
  ['a long name', 'REQUEST_TOO_LARGE', spec([module('x'.repeat(limits.NAME_LENGTH_MAX + 1))])],
  ['half a surrogate pair', 'PIPELINE_INVALID', spec([module('\ud800')])],
  ['a non-numeric cpu', 'PIPELINE_INVALID', spec([module('a', [], { requires: { cpu: NaN } })])],
  ['negative memory', 'PIPELINE_INVALID', spec([module('a', [], { requires: { memory: -1 } })])],
  [
    'endless backoff',
    'PIPELINE_INVALID',
    spec([module('a', [], { retry: { backoffMs: Infinity } })]),
  ],
  [
    'a fractional attempt count',
    'PIPELINE_INVALID',
    spec([module('a', [], { retry: { attempts: 1.5 } })]),
  ],
  ['non-JSON params', 'PARAM_INVALID', { ...spec([module0]), params: { p: NaN } }],
];

for (const [what, code, bad] of badSpecs) {
  test(`run submission rejects ${what} with ${code}`, () => {
    const cell = new TestCell();
    assert.equal(cell.refusal({ type: 'submit', requestKey: 'k', spec: bad }), code);
    assert.deepEqual(
      [cell.state.runs.size, cell.state.requests.size, cell.state.established],
      [0, 0, false],
    );
    assert.equal(
      cell.refusal({ type: 'submit', requestKey: 'k', spec: spec([module0]) }),
      '',
      'the key can be used again',
    );
  });
}

test('rejects new runs while there are too many modules in active runs', () => {
  const cell = new TestCell();
  cell.submit([module0]);
  cell.state.liveModules = limits.LIVE_MODULES_MAX;
  assert.equal(
    cell.refusal({ type: 'submit', requestKey: 'x', spec: spec([module0]) }),
    'LIMIT_EXCEEDED',
  );
});

test('a closed cell rejects new runs and claims, and a cell with unmerged runs cannot be closed', () => {
  const established = new TestCell();
  established.submit([module0]);
  assert.equal(established.refusal({ type: 'close', senior: cellId('bb') }), 'REQUEST_INVALID');
  const cell = new TestCell();
  const session = cell.open('a');
  assert.equal(cell.refusal({ type: 'close', senior: cellId('') }), 'REQUEST_INVALID');
  assert.equal(cell.refusal({ type: 'close', senior: cellId('bb') }), '');
  const refused = [
    { type: 'submit', requestKey: 'k', spec: spec([module0]) },
    { type: 'submitPart', requestKey: 'k', part: 0, parts: 1, bytes: new Uint8Array(1) },
    { type: 'claimBatch', claims: [] },
    { type: 'close', senior: cellId('cc') },
  ] as const;
  for (const command of refused) assert.equal(cell.refusal(command), 'CELL_CLOSED', command.type);
  assert.equal(
    cell.refusal({ type: 'sessionExpire', session, reason: 'left' }),
    '',
    'what is there may end',
  );
  assert.equal(cell.state.closedFor, 'bb');
});

test('the command that creates a cell must come first in the log, and is accepted only once', () => {
  const cell = new TestCell(false);
  assert.equal(
    cell.refusal({ type: 'submit', requestKey: 'k', spec: spec([module0]) }),
    'REQUEST_INVALID',
  );
  const genesis: Command = {
    type: 'genesis',
    cellId: cellId('aa'),
    clusterName: 'c',
    createdAt: start,
    founder: nodeId('n'),
  };
  assert.equal(cell.refusal(genesis), '');
  assert.equal(cell.refusal({ ...genesis, cellId: cellId('bb') }), 'REQUEST_INVALID');
  assert.equal(cell.state.cellId, 'aa');
});

test('applying a log entry twice or out of order throws an error', () => {
  const state = createCell(hooks);
  const genesis: Command = {
    type: 'genesis',
    cellId: cellId('aa'),
    clusterName: 'c',
    createdAt: start,
    founder: nodeId('n'),
  };
  apply(state, 5, genesis);
  for (const index of [5, 4, 5.5, NaN])
    assert.throws(() => apply(state, index, genesis), /cannot follow/);
});

test("each module's average duration is calculated from its successful executions", () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const once = (durationMs: number, ok = true): void => {
    const run = cell.submit([module('m')], undefined, 'p');
    cell.result(run, 0, cell.claim(run, 0, session), ok ? succeeded({}, durationMs) : failed());
  };
  assert.equal(learnedDurationMs(cell.state, 'p', 'm'), undefined);
  once(100);
  once(200);
  once(0, false);
  assert.equal(learnedDurationMs(cell.state, 'p', 'm'), 125);
  for (let i = 0; i < limits.LEARNED_PIPELINES_MAX; i++)
    cell.submit([module0], undefined, `other-${i}`);
  assert.equal(
    learnedDurationMs(cell.state, 'p', 'm'),
    undefined,
    'the oldest pipeline is forgotten',
  );
  assert.equal(cell.state.learned.size, limits.LEARNED_PIPELINES_MAX);
});

test('runs are listed newest first, and found by id, short id or unique prefix', () => {
  const cell = new TestCell();
  const runs = Array.from({ length: 40 }, () => cell.submit([module0]));
  assert.deepEqual(
    Array.from(runsNewestFirst(cell.state), (run) => run.number),
    runs.toReversed(),
  );
  const short = cell.state.runs.get(runs[3]!)!.shortId;
  const { runId } = cell.state.runs.get(runs[3]!)!;
  for (const text of [runId, short, ` ${short.toUpperCase()} `, runId.slice(0, short.length + 4)])
    assert.equal(findRun(cell.state, text)?.number, runs[3], text);
  assert.equal(findRun(cell.state, ' Latest')?.number, runs.at(-1));
  assert.equal(findRun(new TestCell().state, 'latest'), undefined);
  const firsts = runs.map((run) => cell.state.runs.get(run)!.shortId[0]!);
  const shared = firsts.find((letter, i) => firsts.indexOf(letter) !== i)!;
  assert.equal(findRun(cell.state, shared), undefined, 'a prefix of two');
  for (const none of ['', '-', 'zzzzzz', `${short}-ffff`, '!', '0'.repeat(500)])
    assert.equal(findRun(cell.state, none), undefined, none);
});

test('a run with 100,000 modules can be submitted and cancelled [full]', () => {
  const cell = new TestCell();
  const modules: ModuleSpec[] = Array.from({ length: 100_000 }, (_, i) =>
    module(`m${i}`, i < 100 ? [] : [i - 100]),
  );
  const run = cell.submit(modules);
  assert.equal(cell.state.liveModules, 100_000);
  cell.apply({ type: 'cancel', run, reason: '' });
  assert.deepEqual([cell.phase(run), cell.state.liveModules], ['cancelled', 0]);
});
