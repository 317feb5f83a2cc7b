/** Tests how the reducer validates and stores declared and reported files. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { submittedFiles } from '../../../../../src/core/cell/spec/files/files.ts';
import { blobRefs } from '../../../../../src/core/cell/state/files/blob-refs.ts';
import { inputsHashOf } from '../../../../../src/core/cell/state/inputs.ts';
import { specProblem } from '../../../../../src/core/cell/spec/run-spec.ts';
import {
  fromSections,
  stateHash,
  toSections,
} from '../../../../../src/core/cell/snapshot/snapshot.ts';
import type {
  FilesRef,
  Json,
  ModuleFiles,
  ModuleSpec,
  Outcome,
  RunSpec,
} from '../../../../../src/core/cell/spec/types.ts';
import { nodeId, type Cid, type RunNumber } from '../../../../../src/core/lib/ids.ts';
import { hooks, module, spec, succeeded, TestCell } from '../../support/cells.ts';

const cid = 'bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy' as Cid;
const other = 'bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq' as Cid;
const tree: FilesRef = { kind: 'tree', cid, name: '', size: 10, count: 2 };
const makes = (files: Partial<ModuleFiles>): Partial<ModuleSpec> => ({
  files: { inputs: [], outputs: [], ...files },
});
const source = module('a', [], makes({ outputs: [{ name: 'parts', pattern: 'out/*' }] }));
const sink = module('b', [0], makes({ inputs: [{ variable: 'IN', module: 0, output: 'parts' }] }));
const withFiles = (files: Outcome['files']): Outcome => ({
  ...succeeded(),
  ...(files === undefined ? {} : { files }),
});

test('reported outputs must match the declared outputs', () => {
  const bad: readonly (readonly [Outcome['files'], RegExp])[] = [
    [undefined, /0 outputs with files were reported, 1 are declared/],
    [{}, /0 outputs/],
    [{ other: tree }, /output parts was not reported/],
    [{ parts: tree, other: tree }, /2 outputs/],
    [{ parts: { ...tree, size: -1 } }, /cannot be kept/],
    [{ parts: { ...tree, count: 1.5 } }, /cannot be kept/],
    [{ parts: { ...tree, cid: '' as Cid } }, /cannot be kept/],
    [{ parts: { ...tree, kind: 'folder' as 'tree' } }, /cannot be kept/],
    [{ parts: { ...tree, name: 'x' } }, /cannot be kept/],
    [{ parts: { ...tree, kind: 'file', name: 'x' } }, /cannot be kept/],
    ...['', '.', '..', 'a/b', 'a\\b', 'a\0', '\ud800'].map((name): [Outcome['files'], RegExp] => [
      { parts: { ...tree, kind: 'file', name } },
      /cannot be kept/,
    ]),
  ];
  for (const [files, says] of bad) {
    const cell = new TestCell();
    const run = cell.submit([source]);
    assert.equal(
      cell.result(run, 0, cell.claim(run, 0, cell.open('a')), withFiles(files)),
      'accepted',
    );
    const { phase, outcome } = cell.module(run, 0);
    assert.deepEqual([phase, outcome?.error?.code], ['failed', 'MODULE_OUTPUT']);
    assert.match(outcome?.error?.message ?? '', says);
    assert.equal(outcome?.files, undefined);
  }
});

test('both active and finished runs keep references to their artifacts', () => {
  const cell = new TestCell();
  const two = module(
    'a',
    [],
    makes({
      outputs: [
        { name: 'parts', pattern: 'out/*' },
        { name: 'log', pattern: 'log' },
      ],
    }),
  );
  const run = cell.submit([two, module('b')]);
  const refs = (): unknown[] => [...blobRefs(cell.state.runs.get(run)!)];
  assert.deepEqual(refs(), []);
  const session = cell.open('a');
  cell.result(
    run,
    0,
    cell.claim(run, 0, session),
    withFiles({ parts: tree, log: { kind: 'file', cid: other, name: 'log', size: 1, count: 1 } }),
    { holders: [nodeId('a')] },
  );
  const expected = [
    { cid, tree: true },
    { cid: other, tree: false },
  ];
  assert.deepEqual(refs(), expected);
  cell.result(run, 1, cell.claim(run, 1, session), succeeded());
  assert.equal(cell.state.finished.has(run), true);
  assert.deepEqual(refs(), expected);
});

test('a module without declared outputs cannot report files', () => {
  const cell = new TestCell();
  const run = cell.submit([module('a')]);
  cell.result(run, 0, cell.claim(run, 0, cell.open('a')), withFiles({ parts: tree }));
  assert.equal(cell.module(run, 0).outcome?.error?.code, 'MODULE_OUTPUT');
});

test('a failed module does not have to report files', () => {
  const cell = new TestCell();
  const run = cell.submit([source]);
  cell.result(run, 0, cell.claim(run, 0, cell.open('a')), {
    ...succeeded(),
    ok: false,
    error: { code: 'MODULE_EXIT', message: 'no' },
  });
  assert.equal(cell.module(run, 0).outcome?.error?.code, 'MODULE_EXIT');
});

test('a failed module keeps its valid output files only with `outputsOnFailure`', () => {
  const two = makes({
    outputs: [
      { name: 'parts', pattern: 'out/*' },
      { name: 'more', pattern: 'm' },
    ],
  });
  const left = { parts: tree, more: { ...tree, size: -1 }, other: tree };
  const keptBy = (sketch: Partial<ModuleSpec>): Outcome['files'] => {
    const cell = new TestCell();
    const run = cell.submit([module('a', [], { ...two, ...sketch })]);
    cell.result(run, 0, cell.claim(run, 0, cell.open('a')), {
      ...withFiles(left),
      ok: false,
      error: { code: 'MODULE_EXIT', message: 'no' },
    });
    assert.equal(cell.module(run, 0).phase, 'failed');
    return cell.module(run, 0).outcome?.files;
  };
  assert.deepEqual(keptBy({ outputsOnFailure: true }), { parts: tree });
  assert.equal(keptBy({}), undefined);
});

test("a module's input hash depends on file content and metadata, but not on timestamps", () => {
  const hashOf = (ref: FilesRef): string => {
    const cell = new TestCell();
    const run = cell.submit([source, sink]);
    cell.result(run, 0, cell.claim(run, 0, cell.open('a')), withFiles({ parts: ref }), {
      holders: [nodeId('a')],
    });
    return inputsHashOf(cell.state, run, 1);
  };
  assert.equal(hashOf(tree), hashOf({ ...tree }));
  assert.notEqual(hashOf(tree), hashOf({ ...tree, cid: other }));
  const digest = 'f'.repeat(32);
  assert.equal(
    hashOf(tree),
    hashOf({ ...tree, details: { cid, digest: '' } }),
    'times alone are no other input',
  );
  assert.notEqual(hashOf(tree), hashOf({ ...tree, details: { cid, digest } }));
  assert.equal(
    hashOf({ ...tree, details: { cid: other, digest } }),
    hashOf({ ...tree, details: { cid, digest } }),
  );
});

const taker = module('a', [], makes({ inputs: [{ variable: 'SRC', param: 'src' }] }));
const film: FilesRef = { kind: 'file', cid, name: 'film.mkv', size: 10, count: 1 };

function submitWith(cell: TestCell, params: RunSpec['params']): RunNumber {
  const reply = cell.apply({
    type: 'submit',
    requestKey: 'key',
    spec: { ...spec([taker]), params },
  });
  assert.ok(reply.type === 'run', JSON.stringify(reply));
  return reply.run;
}

test("a module's input hash depends on a submitted file's content and mode, not its name", () => {
  const hashOf = (ref: FilesRef): string => {
    const cell = new TestCell();
    const run = submitWith(cell, { src: { ...ref } });
    return inputsHashOf(cell.state, run, 0);
  };
  assert.equal(hashOf(film), hashOf({ ...film, name: 'other.mkv' }));
  assert.equal(hashOf(film), hashOf({ ...film, marks: { mode: 0o644, changedUs: 5 } }));
  assert.notEqual(hashOf(film), hashOf({ ...film, marks: { mode: 0o600, changedUs: 5 } }));
  assert.notEqual(hashOf(film), hashOf({ ...film, cid: other }));
});

test('a run references its submitted files, and keeps them after it finishes', () => {
  const cell = new TestCell();
  const run = submitWith(cell, {
    src: { ...film, marks: { mode: 0o600, changedUs: 5 } },
    all: { ...tree, details: { cid: other, digest: '' } },
    note: 'x',
    odd: { kind: 'file', cid },
  });
  assert.deepEqual(
    [...submittedFiles(cell.state.runs.get(run)!.spec.params)],
    [
      ['src', { ...film, marks: { mode: 0o600, changedUs: 5 } }],
      ['all', { ...tree, details: { cid: other, digest: '' } }],
    ],
  );
  assert.deepEqual(
    [...blobRefs(cell.state.runs.get(run)!)],
    [
      { cid, tree: false },
      { cid, tree: true },
      { cid: other, tree: false },
    ],
  );
  cell.result(run, 0, cell.claim(run, 0, cell.open('a')), succeeded());
  const sections = toSections(cell.state);
  const back = fromSections(
    sections.header,
    sections.runs.map(({ encode: plain }) => plain()),
    hooks,
  );
  assert.equal(stateHash(back), stateHash(cell.state));
  assert.deepEqual([...submittedFiles(back.runs.get(run)!.spec.params).keys()].toSorted(), [
    'all',
    'src',
  ]);
});

test('rejects an input that refers to a non-file parameter', () => {
  for (const src of [
    undefined,
    null,
    'film.mkv',
    { ...film, size: -1 },
    { ...film, kind: 'folder' },
    { ...film, name: '../x' },
    { ...film, cid: '' },
    { ...film, marks: { mode: 0o4755, changedUs: 0 } },
    { ...film, marks: { mode: 0o755 } },
    { ...film, marks: null },
    { ...film, details: { cid, digest: '' } },
    { ...tree, marks: { mode: 0o755, changedUs: 0 } },
    { ...tree, details: { cid: '', digest: '' } },
    { ...tree, details: { cid, digest: 'x' } },
    [film],
  ]) {
    const params = src === undefined ? {} : { src: src as Json };
    assert.match(
      specProblem({ ...spec([taker]), params })?.message ?? '',
      /input SRC: parameter src is not a file or directory/,
    );
  }
  assert.equal(specProblem({ ...spec([taker]), params: { src: { ...film } } }), undefined);
});

test('a snapshot restores the file declarations and artifacts of active and finished runs', () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const details = { cid: other, digest: 'a'.repeat(32) };
  const outcome = withFiles({ parts: { ...tree, details } });
  for (const ends of [false, true]) {
    const run = cell.submit([source, sink]);
    cell.result(run, 0, cell.claim(run, 0, session), outcome, {
      holders: [nodeId('a')],
    });
    if (ends) cell.result(run, 1, cell.claim(run, 1, session), succeeded());
  }
  const sections = toSections(cell.state);
  const back = fromSections(
    sections.header,
    sections.runs.map(({ encode: plain }) => plain()),
    hooks,
  );
  assert.equal(stateHash(back), stateHash(cell.state));
  const [live, ended] = [...back.runs.values()];
  assert.deepEqual(
    live?.spec.modules.map(({ files }) => files),
    [source.files, sink.files],
  );
  assert.equal(ended?.phase, 'succeeded');
  assert.deepEqual(
    ended.modules[0]?.outcome?.files,
    { parts: { ...tree, details } },
    'they can be downloaded long after',
  );
});

test('rejects invalid file declarations', () => {
  const input = (variable: string, from = 0, output = 'parts'): ModuleSpec[] => [
    source,
    module('c'),
    module('b', [0], makes({ inputs: [{ variable, module: from, output }] })),
  ];
  const output = { name: 'o', pattern: 'p' };
  const bad: readonly (readonly [readonly ModuleSpec[], RegExp])[] = [
    [input('IN', 1), /not listed in its needs/],
    [input('IN', 7), /not listed in its needs/],
    [input('IN', 0, 'x'), /declares no output x/],
    [input('../..'), /inputs.variable of module b/],
    [input('A B'), /inputs.variable of module b/],
    [[module('a', [], makes({ outputs: [output, output] }))], /twice/],
    [
      [
        module(
          'a',
          [],
          makes({
            outputs: Array.from({ length: 65 }, (_, i) => ({ name: `o${i}`, pattern: 'p' })),
          }),
        ),
      ],
      /the limit is 64/,
    ],
    [
      [
        module('a', [], {
          ...makes({ outputs: [output] }),
          action: { type: 'registered', function: 'f' },
        }),
      ],
      /files, which registered functions do not support/,
    ],
    [[module('a', [], makes({ outputs: [{ name: 'o', pattern: 'x'.repeat(1025) }] }))], /pattern/],
  ];
  for (const [modules, says] of bad) assert.match(specProblem(spec(modules))?.message ?? '', says);
  assert.equal(specProblem(spec(input('IN'))), undefined);
});

const bundle: FilesRef = { kind: 'file', cid: other, name: 'steps.ts', size: 5_000_000, count: 1 };
const calls = module('f', [], {
  action: { type: 'bundle', bundle: other, export: 'f', sourceName: './steps.ts' },
});
const withBundle = (bundles: RunSpec['bundles']): RunSpec => ({ ...spec([calls]), bundles });

test('a run retains its code bundle, which remains available for a rerun', () => {
  const cell = new TestCell();
  const submitted = cell.apply({
    type: 'submit',
    requestKey: 'key',
    spec: withBundle({ [other]: bundle, abc: 'small' }),
  });
  assert.ok(submitted.type === 'run');
  const { run } = submitted;
  const refs = (of: RunNumber): unknown => [...blobRefs(cell.state.runs.get(of)!)];
  assert.deepEqual(refs(run), [{ cid: other, tree: false }]);
  cell.result(run, 0, cell.claim(run, 0, cell.open('a')), succeeded());
  assert.deepEqual(
    cell.state.runs.get(run)!.spec.bundles,
    { [other]: bundle },
    'what lay in the log is forgotten, which blob it was is not',
  );
  assert.deepEqual(refs(run), [{ cid: other, tree: false }]);
  const sections = toSections(cell.state);
  const back = fromSections(
    sections.header,
    sections.runs.map(({ encode: plain }) => plain()),
    hooks,
  );
  assert.equal(stateHash(back), stateHash(cell.state));
  assert.deepEqual([...blobRefs(back.runs.get(run)!)], refs(run));
  const again = cell.apply({
    type: 'rerun',
    requestKey: 'again',
    run,
    failedOnly: false,
    modules: [],
  });
  assert.ok(again.type === 'run', JSON.stringify(again));
  assert.deepEqual(cell.state.runs.get(again.run)!.spec.bundles, { [other]: bundle, abc: 'small' });
});

test('rejects a code bundle that is neither inline text nor a blob with a matching CID', () => {
  assert.equal(specProblem(withBundle({ [other]: bundle })), undefined);
  for (const wrong of [
    7,
    null,
    [bundle],
    { ...bundle, cid },
    { ...bundle, kind: 'tree', name: '' },
    { ...bundle, kind: 'program' },
    { ...bundle, count: 2 },
    { ...bundle, size: -1 },
    { ...bundle, name: 'a/b' },
  ]) {
    const problem = specProblem(withBundle({ [other]: wrong as unknown as FilesRef }));
    assert.deepEqual(
      [problem?.code, problem?.message],
      ['PIPELINE_INVALID', `bundle ${other} must be inline text, or a blob whose CID is that name`],
      JSON.stringify(wrong),
    );
  }
  assert.equal(
    specProblem(
      withBundle(Object.fromEntries(Array.from({ length: 1001 }, (_, at) => [`b${at}`, 'x']))),
    )?.code,
    'LIMIT_EXCEEDED',
  );
});
