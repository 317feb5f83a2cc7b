/** A cache key has everything that a module is given, and the log carries the keys. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import { ALL_CONTEXT_BITS, CONTEXT_BITS } from '../../../../src/core/cell/cache/context-bits.ts';
import { ALL_UNREAD } from '../../../../src/upgrade/state/cache/scope.ts';
import { visibleParams } from '../../../../src/core/cell/cache/scope.ts';
import { apply } from '../../../../src/core/cell/cell.ts';
import { REUSE_REQUESTED } from '../../../../src/core/cell/images/pins.ts';
import { reusablePackages, withLookups } from '../../../../src/core/cell/lookups/lookups.ts';
import {
  fromSections,
  stateHash,
  toSections,
} from '../../../../src/core/cell/snapshot/snapshot.ts';
import { SOURCE_VARIABLE } from '../../../../src/core/cell/spec/files/source.ts';
import type { Command, ModuleSpec, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { decodeCommand, encodeCommand } from '../../../../src/protocol/command-codec.ts';
import { Bed, cached, command, hints, tree } from '../support/cache-bed.ts';
import { failed, hooks, module, spec, succeeded, type ModuleSketch } from '../support/cells.ts';
import { cids, list, over, valueOf } from '../support/foreach-cells.ts';
import { OlderCell } from '../../../upgrade/state/older-cell.ts';
import { explainCache } from '../../../../src/core/plan/explain/cache.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';

const code = { bundle: 'f'.repeat(64), export: 'f', sourceName: 'f' };
const script: ModuleSketch = { action: { type: 'bundle', ...code } };
const python: ModuleSketch = { action: { type: 'python', ...code } };
const strict: ModuleSketch = { strictCache: true };
const withSource: ModuleSketch = {
  files: { inputs: [{ variable: SOURCE_VARIABLE, param: 'source/' }], outputs: [] },
  ...hints({ pipelineFile: 'p.yaml', sourceDigest: 'same' }),
};

/** Builds a run from a number that stands for one edit. */
type Edit = (n: number) => [ModuleSpec[], Partial<RunSpec>];
const one = (sketch: ModuleSketch): ModuleSpec[] => [cached('a', [], { ...hints({}), ...sketch })];
const rate =
  (sketch: ModuleSketch): Edit =>
  (n) => [one(sketch), { params: { rate: n } }];
const pipelineFile =
  (sketch: ModuleSketch): Edit =>
  (n) => [one({ ...withSource, ...sketch }), { params: { 'source/': tree(cids[n]!) } }];
const memory: Edit = (n) => [one({ requires: { memory: 1 + n } }), {}];
const setup: Edit = (n) => [
  [module('first', [], command(`make ${n}`)), module('setup', [0]), cached('a', [1])],
  {},
];

test("only changes to a module's inputs cause a cache miss", () => {
  const reads = (bit: number): number => ALL_CONTEXT_BITS & ~bit;
  const name: Edit = (n) => [one(script), { name: `p${n}` }];
  const order =
    (sketch: ModuleSketch): Edit =>
    (n) => [one({ ...sketch, ...over(list(n, 1 - n)) }), {}];
  const table: Record<string, [Edit, unread: number, isMiss: boolean]> = {
    'a parameter in the parameters file': [rate({}), ALL_UNREAD, true],
    'a withheld parameter': [rate(strict), 0, false],
    'a named parameter': [rate({ ...strict, env: { A: '${{ params.rate }}' } }), 0, true],
    'the pipeline file': [pipelineFile({}), ALL_UNREAD, true],
    'the withheld pipeline file': [pipelineFile(strict), 0, false],
    SKEIN_MEMORY: [memory, 0, true],
    "Python's threads": [(n) => [one({ ...python, requires: { cpu: 1 + n } }), {}], 0, true],
    'the trigger of a dependency without outputs': [
      (time) => [setup(0)[0], { trigger: { name: 't', kind: 'schedule', time, queued: false } }],
      0,
      true,
    ],
    'the memory of a dependency without outputs': [
      (n) => [[module('setup', [], { requires: { memory: 1 + n } }), cached('a', [0])], {}],
      0,
      true,
    ],
    'a chain without outputs': [setup, 0, true],
    'parameters that were read': [rate(script), reads(CONTEXT_BITS.params), true],
    'parameters that were not': [rate(script), CONTEXT_BITS.params, false],
    'a new parameter that was not': [
      (n) => [one(script), { params: n === 0 ? {} : { rate: 1 } }],
      CONTEXT_BITS.params,
      true,
    ],
    'a name that was read': [name, reads(CONTEXT_BITS.names), true],
    'a name that was not': [name, CONTEXT_BITS.names, false],
    'a position that was read': [order(script), reads(CONTEXT_BITS.index), true],
    'a position that was not': [order(script), CONTEXT_BITS.index, false],
    'a withheld position': [order({ ...script, ...strict }), 0, false],
    'a named position': [order({ ...strict, env: { A: '${{ item.index }}' } }), 0, true],
  };
  for (const [title, [edit, unread, isMiss]] of Object.entries(table)) {
    const bed = new Bed();
    const runs = (n: number): boolean =>
      bed.run(...edit(n), () => ({ unread })).some((executed) => executed.startsWith('a'));
    assert.deepEqual([runs(0), runs(0), runs(1)], [true, false, isMiss], title);
  }
});

test('a module with strict caching receives only the parameters used in its expressions', () => {
  const given = (text: string): string => {
    const modules = one({
      ...strict,
      ...command('cat params $SKEIN_PARAMS_FILE'),
      env: { A: text },
    });
    return Object.keys(visibleParams({ ...spec(modules), params: { x: 1, y: 2 } }, 0)).join();
  };
  assert.deepEqual(
    ['params.x', '${{ params.X }}', "${{ params['y'] }}", '${{ toJSON(params) }}'].map(given),
    ['', 'x', 'y', 'x,y'],
  );
});

test("an item's cache key depends on the corresponding item of its dependency", () => {
  const bed = new Bed();
  const run = (sums: Record<string, number>, prepare = 'cp'): string[] => {
    const files = Object.keys(sums);
    const each = over(list(...files));
    const modules = [
      module('_sum', [], each),
      module('_prepare', [], { ...each, ...command(prepare) }),
      cached('same', [0], each),
      cached('derived', [0], over(valueOf(0, 'file'))),
      cached('prepared', [1], each),
      cached('other', [0], over(list(1))),
    ];
    return bed
      .run(modules, {}, ({ template, item }) =>
        template === 0 ? { values: { file: files[item]!, sum: sums[files[item]!]! } } : {},
      )
      .filter((name) => !name.startsWith('_'))
      .toSorted();
  };
  run({ b: 1, c: 1 });
  assert.deepEqual(run({ b: 1, c: 2 }), ['derived[1]', 'other[0]', 'same[1]']);
  assert.deepEqual(run({ a: 1, b: 1, c: 2 }), ['derived[0]', 'other[0]', 'prepared[0]', 'same[0]']);
  assert.deepEqual(run({ b: 1, c: 2 }, 'mv'), ['prepared[0]', 'prepared[1]']);
  assert.deepEqual(bed.explain(4), ['changed', 'the work of dependency _prepare changed']);
});

test('computes a cache key for a long chain of dependencies without outputs [full]', () => {
  const chain = Array.from({ length: 4000 }, (_, at) => module(`m${at}`, at === 0 ? [] : [at - 1]));
  const bed = new Bed();
  bed.run([...chain, cached('a', [chain.length - 1])]);
  assert.equal(bed.cell.state.cache.size, 1);
});

test('a result cached at an earlier level is reused only if its cache key covered all inputs', () => {
  const table: readonly [level: number, Edit, unread: number, gap: string][] = [
    [4, rate({}), 0, ''],
    [4, pipelineFile({}), 0, ''],
    [5, rate({}), 0, ''],
    [5, () => [one({}), { params: { other: 1 } }], ALL_UNREAD, ''],
    [5, () => [one(python), {}], 0, ''],
    [5, rate({}), ALL_UNREAD, 'parameter rate'],
    [5, rate(script), 0, 'parameter rate'],
    [5, pipelineFile({}), ALL_UNREAD, 'source file p.yaml'],
    [5, memory, 0, '`requires.memory`'],
    [4, setup, 0, 'the work of dependency setup'],
  ];
  for (const [level, edit, unread, gap] of table) {
    const cell = new OlderCell(level);
    const bed = new Bed(cell);
    const [modules, more] = edit(0);
    bed.run(modules, more, () => ({ unread }));
    cell.upgrade();
    assert.equal(bed.run(modules, more).includes('a'), gap !== '', gap);
    const record = bed.cell.module(bed.last, modules.length - 1);
    const { text } = runToCompletion((slice) => explainCache(bed.cell.state, record, slice))!;
    assert.equal(text.split('left out ')[1] ?? '', gap);
    assert.ok(!bed.run(modules, more).includes('a'));
  }
});

test('a result that was cached before an upgrade is not reused if its module requested more resources', () => {
  const table: readonly [level: number, ModuleSketch, ModuleSketch][] = [
    [4, {}, { requires: { memory: 64 } }],
    [5, {}, { requires: { memory: 64 } }],
    [5, python, { requires: { cpu: 2 } }],
  ];
  for (const [level, action, resources] of table)
    for (const isPassedOn of [false, true]) {
      const cell = new OlderCell(level);
      const bed = new Bed(cell);
      const modules = [...one(action), cached('plain')];
      bed.run([...one({ ...action, ...resources }), cached('plain')]);
      if (isPassedOn) assert.deepEqual(bed.run(modules), []);
      cell.upgrade();
      assert.deepEqual([bed.run(modules), bed.run(modules)], [['a'], []]);
    }
});

test('changing the installed packages causes a cache miss', () => {
  const bed = new Bed();
  const { cell } = bed;
  const session = cell.open('b', { capabilities: { tools: { uv: '1' } } });
  const run = (packages: string): boolean => {
    bed.last = cell.submit(one({ ...python, requires: { tools: { uv: '*' } } }));
    const fence = cell.claim(bed.last, 0, session);
    const record = cell.module(bed.last, 0);
    const isKnown = reusablePackages(cell.state, record, fence).includes(packages);
    cell.result(bed.last, 0, fence, {
      ...(isKnown ? failed(REUSE_REQUESTED) : succeeded()),
      packages,
    });
    assert.equal(record.phase, 'succeeded');
    return record.reusedFrom !== 0;
  };
  const [old, upgraded] = ['1'.repeat(16), '2'.repeat(16)];
  // A result without packages is never reused.
  assert.deepEqual(['', '', old, old, upgraded].map(run), [false, false, false, true, false]);
  assert.deepEqual(bed.explain(0), ['changed', 'the packages that uv installed changed']);
});

test("a claim is rejected if the module's dependency finished after the cache lookup", () => {
  const { cell, session } = new Bed();
  const run = cell.submit([module('first'), cached('a', [0])]);
  const claims = [{ run, module: 1, session }];
  const early = withLookups(cell.state, { type: 'claimBatch', now: cell.now, claims });
  cell.result(run, 0, cell.claim(run, 0, session), succeeded());
  assert.deepEqual(apply(cell.state, ++cell.index, early).reply, { type: 'claims', fences: [0] });
  assert.notEqual(cell.claim(run, 1, session), 0);
});

test('log replay does not depend on the cache key function', () => {
  const [leader, replica] = [new Bed(), new Bed().cell];
  const { cell } = leader;
  // With this mutant, all items of a module have the same key.
  Object.assign(replica.state, {
    hooks: { ...replica.state.hooks, mutants: new Set(['cache-ignores-inputs']) },
  });
  const applyOnLeader = cell.apply.bind(cell);
  cell.apply = (given) => {
    const entry = encodeCommand(withLookups(cell.state, { now: cell.now, ...given } as Command));
    apply(replica.state, ++replica.index, decodeCommand(entry));
    return applyOnLeader(decodeCommand(entry));
  };
  leader.run(one(over(list(1, 2))));
  assert.deepEqual(leader.run(one(over(list(1, 2, 3)))), ['a[2]']);
  assert.equal(stateHash(replica.state), stateHash(cell.state));
});

test('resuming reruns a module when a dependency without outputs has changed', () => {
  const bed = new Bed();
  const modules = (text: string): ModuleSpec[] => [
    cached('setup', [], command(text)),
    module('a', [0]),
  ];
  bed.run(modules('one'));
  bed.run(modules('two'));
  const { runId } = bed.cell.state.runs.get(bed.last)!;
  const resumes = { run: runId, modules: [{ module: 1, earlier: 1, forced: false }] };
  assert.deepEqual(bed.run(modules('two'), { resumes }), []);
  assert.deepEqual(bed.run(modules('one'), { resumes }), ['a']);
});

test('a resumed run can reuse several cached results in one log entry', () => {
  const bed = new Bed();
  const { cell, session } = bed;
  const modules = [cached('a'), cached('b')];
  bed.run(modules);
  const resumes = { run: cell.state.runs.get(bed.last)!.runId, modules: [] };
  const reply = cell.apply({
    type: 'submit',
    requestKey: 'k',
    spec: { ...spec(modules), resumes },
  });
  assert.ok(reply.type === 'run');
  cell.apply({
    type: 'reuse',
    claims: [0, 1].map((at) => ({ run: reply.run, module: at, session })),
  });
  assert.equal(cell.phase(reply.run), 'succeeded');
});

/** Resumes the last run after a restart. Only the second module may be reused. */
function resuming({ cell, last }: Bed): Partial<RunSpec> {
  const { header, runs } = toSections(cell.state);
  cell.state = fromSections(
    header,
    runs.map(({ encode }) => encode()),
    hooks,
  );
  const modules = [{ module: 1, earlier: 1, forced: false }];
  return { resumes: { run: cell.state.runs.get(last)!.runId, modules } };
}

test('resuming reruns a module whose input changed from a single value to a list', () => {
  const bed = new Bed();
  const run = (first: ModuleSketch, more = {}): string[] =>
    bed.run([module('a', [], first), module('b', [0])], more, () => ({ values: { v: 1 } }));
  run({});
  assert.deepEqual(run({}, resuming(bed)), ['a']);
  assert.deepEqual(run(over(list(1)), resuming(bed)), ['a[0]', 'b']);
  assert.deepEqual(run(over(list(1)), resuming(bed)), ['a[0]']);
});

test("resuming reruns an item if it can read a dependency's outcome and that outcome has changed", () => {
  const table: readonly [ModuleSketch, unread: number, isRepeated: boolean][] = [
    [{}, 0, false],
    [{ env: { A: '${{ needs.a.outcome }}' } }, 0, true],
    [script, 0, true],
    [script, CONTEXT_BITS.needs, false],
    [{ ...script, effectful: true }, 0, false],
  ];
  for (const [sketch, unread, isRepeated] of table) {
    const bed = new Bed();
    const modules = [
      module('a', [], { ...over(list(1, 2)), continueOnError: true }),
      module('b', [0], { ...over(valueOf(0, 'v')), ...sketch }),
    ];
    const run = (failing: number, more = {}): string[] =>
      bed.run(modules, more, ({ item }) =>
        item === failing ? failed() : { values: { v: item }, unread },
      );
    assert.ok(run(1).includes('b[0]'));
    assert.equal(run(2, resuming(bed)).includes('b[0]'), isRepeated, JSON.stringify(sketch));
  }
});

test('resuming reruns a reordered item only if it read its index', () => {
  const bed = new Bed();
  const modules = [module('a'), module('b', [0], { ...python, ...over(valueOf(0)) })];
  const run = (items: string[], more = {}): string[] =>
    bed.run(modules, more, ({ item }) =>
      item === -1
        ? { values: { list: items } }
        : { unread: items[item] === 'reads' ? 0 : CONTEXT_BITS.index },
    );
  run(['reads', 'x']);
  assert.deepEqual(run(['x', 'reads'], resuming(bed)), ['a', 'b[1]']);
  assert.deepEqual(run(['reads', 'x'], resuming(bed)), ['a', 'b[0]']);
});

test('a cached result is not reused after the setup module it depends on has changed', () => {
  const bed = new Bed();
  const modules = (bytes: number): ModuleSpec[] => [
    cached('a', [1]),
    module('setup', [], { requires: { memory: bytes } }),
  ];
  bed.run(modules(1));
  const ignored = [{ kind: 'setting', name: 'requires.memory', modules: [1] } as const];
  const stale = { oldSource: [], oldParams: [], params: [], ignored };
  bed.run(modules(2), { resumes: { ...resuming(bed).resumes!, stale } });
  assert.deepEqual(bed.run(modules(2)), ['setup', 'a']);
});

test('the reducer does not import the code that computes cache keys', () => {
  const files = new Set([new URL('../../../../src/core/cell/cell.ts', import.meta.url).href]);
  for (const file of files)
    for (const [, path] of readFileSync(new URL(file), 'utf8').matchAll(/ from '(\.[^']+)';/g))
      files.add(new URL(path!, file).href);
  const isKeyCode = /\/cell\/(lookups\/|cache\/(?!bypass))/;
  assert.ok([...files].some((file) => file.endsWith('/rules/reuse/reuse.ts')));
  assert.deepEqual(
    [...files].filter((file) => isKeyCode.test(file)),
    [],
  );
});
