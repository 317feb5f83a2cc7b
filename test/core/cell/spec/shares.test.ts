/** Files on a share in run specs, results and cache keys. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { isSound } from '../../../../src/core/cell/spec/files/files.ts';
import {
  encodeOutcome,
  readOutcome,
} from '../../../../src/core/cell/spec/encoding/outcome-encoding.ts';
import { specProblem } from '../../../../src/core/cell/spec/run-spec.ts';
import { replacedOriginalProblem } from '../../../../src/core/cell/spec/shares/replaced-originals.ts';
import { skippedLinksProblem } from '../../../../src/core/cell/spec/shares/skipped-links.ts';
import type { Json, ModuleSpec, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { ownFailure } from '../../../../src/core/cell/rules/executions/outcome.ts';
import { submittedWith } from '../../../../src/core/cell/state/files/blob-refs.ts';
import { EncodedReader } from '../../../../src/core/lib/encoded-value.ts';
import { Bed, cached } from '../support/cache-bed.ts';
import { module, spec, type ModuleSketch } from '../support/cells.ts';
import { cids, list, over } from '../support/foreach-cells.ts';
import { ROW_FILES, storedFile } from '../../../../src/core/cell/spec/lists/rows.ts';
import { shareInputsProblem } from '../../../../src/core/cell/spec/shares/share-inputs.ts';
import { hasSeveralReaders } from '../../../../src/core/cell/spec/shares/share-readers.ts';

const share = { name: 'lab', path: 'in/a' };
const file = { kind: 'file', cid: cids[0]!, name: 'a', size: 2 ** 40, count: 1, share } as const;

function taking(data: Json, sketch: ModuleSketch = {}): RunSpec {
  const files = { inputs: [{ variable: 'IN', param: 'data' }], outputs: [] };
  const requires = { tools: { 'share:lab': '*' } };
  return { ...spec([module('a', [], { files, requires, ...sketch })]), params: { data } };
}

test('the only blob of files on a share is their list', () => {
  assert.deepEqual(submittedWith(taking(file)), []);
  assert.deepEqual(submittedWith(taking({ ...file, kind: 'tree', name: '' })), [
    { cid: file.cid, tree: false, size: 0, files: 0, holders: [] },
  ]);
});

test('refuses a path that could leave its share, and a module that cannot get the files', () => {
  assert.equal(specProblem(taking(file)), undefined);
  for (const path of ['../a', 'in/../../a', '/a', 'a\0', ''])
    assert.match(
      specProblem(taking({ ...file, share: { ...share, path } }))!.message,
      /not a file/,
    );
  assert.match(specProblem(taking(file, { requires: {} }))!.message, /must require the tool/);
  assert.equal(isSound(file), false, 'an output cannot be on a share');
});

test('refuses files on a share for an HTTP worker, as an input and in a row', () => {
  const action = { type: 'worker' } as ModuleSpec['action'];
  const run = taking(file);
  const rows = { param: 'data' } as NonNullable<ModuleSpec['rows']>;
  const overRows = module('a', [], over(list({ [ROW_FILES]: { reads: storedFile(file) } })));
  for (const one of [run.modules[0]!, { ...overRows, rows }])
    assert.match(shareInputsProblem(run, { ...one, action }), /HTTP workers have no shares/);
});

test('caches neither a result of changed files nor that of a dependent which gets no outputs', () => {
  const bed = new Bed();
  const modules = [cached('a', []), cached('b', [0])];
  let results = 0;
  const run = (): string[] =>
    bed.run(modules, {}, () => (results++ === 0 ? { inputsDiffered: true } : {}));
  assert.deepEqual([run(), run(), run()], [['a', 'b'], ['a', 'b'], []]);
});

test('a snapshot keeps the mark of such a result', () => {
  for (const usage of [{}, { cpuMs: 5, milliCpuAsked: 1000 }]) {
    const outcome = { ...ownFailure('', ''), error: null, inputsDiffered: true, ...usage } as const;
    assert.deepEqual(readOutcome(new EncodedReader(encodeOutcome(outcome), 'outcome')), outcome);
  }
});

test('recognises commands that are certain to delete an original on a share', () => {
  const paths = new Map([
    ['IN', '/nas/a.gz'],
    ['PLAIN', '/nas/a'],
  ]);
  const deletes = (script: string): boolean => replacedOriginalProblem(script, paths) !== '';
  const wrong = ['gunzip "$IN"', 'mkdir out\ngzip -df ${IN} && ls', 'ls; xz -9 "$PLAIN"'];
  const harmless = [
    'gunzip -c "$IN" > a',
    'gunzip < "$IN"',
    'gunzip $KEEP "$IN"',
    'gunzip "$PLAIN"',
    'gunzip "$UPLOADED"',
    'gunzip "$IN" || true',
    'cp "$IN" a.gz; IN=a.gz; gunzip "$IN"',
    'if false; then\ngunzip "$IN"\nfi',
    'false &&\ngunzip "$IN"',
    'false && { ls; gunzip "$IN"; }',
    'cat <<END\ngunzip "$IN"\nEND',
    'echo "then; gunzip $IN"',
  ];
  assert.deepEqual([...wrong, ...harmless].filter(deletes), wrong);
  assert.equal(replacedOriginalProblem('xz "$PLAIN"', paths, ['XZ_OPT']), '');
});

test('recognises commands that would skip the symlinks of an input', () => {
  const skips = (script: string): boolean => skippedLinksProblem(script, 'IN') !== '';
  const wrong = [
    'n=$(find "$IN" -type f | wc -l)',
    'cd "${IN}" && find . -type f',
    'tar czf a.tgz -C "$IN" .',
    'rsync -r "$IN"/ out',
    'rsync -a "$IN"/ /backup',
    'rsync -a "$IN"/ host:out',
    'grep -rl x $IN',
  ];
  const right = [
    'find -L "$IN" -type f',
    'find jobs -type f -exec tool --ref "$IN" {} +',
    '(cd "$IN" && cat *) > all; find . -type f',
    'grep -r "$IN" logs',
    'rsync -a "$IN"/ work && cat work/*',
    'find "$IN" -name "*.mov"',
    'find "$INDEX" -type f',
    'tar -chf a.tar "$IN"',
    'tar xf "$IN"/c.tar',
    'rsync -aL "$IN" out',
    '# find $IN -type f',
  ];
  assert.deepEqual([...wrong, ...right].filter(skips), wrong);
});

test('knows whether several modules or items get a file on a share', () => {
  const tree = (path: string, ...patterns: string[]) => ({
    ...file,
    kind: 'tree',
    name: '',
    share: { name: 'lab', path, ...(patterns.length > 0 && { patterns }) },
  });
  const params = { one: file, all: tree('in'), some: tree('in', '*'), others: tree('in', '*.x') };
  const takes = (param: string): ModuleSketch => ({
    files: { inputs: [{ variable: 'IN', param }], outputs: [] },
  });
  const each = (param: string) => over({ type: 'param', param });
  const rows = (count: number): ModuleSketch => ({
    ...over(
      list(...Array.from({ length: count }, () => ({ [ROW_FILES]: { a: storedFile(file) } }))),
    ),
    rows: { param: '' },
  });
  const cases: [ModuleSketch[], boolean][] = [
    [[takes('one')], false],
    [[takes('one'), takes('one')], true],
    [[takes('one'), takes('all')], true],
    [[takes('one'), takes('others')], false],
    [[each('some')], false],
    [[each('some'), each('some')], true],
    [[{ ...each('others'), ...takes('one') }], true],
    [[rows(1)], false],
    [[rows(2)], true],
  ];
  for (const [at, [sketches, expected]] of cases.entries()) {
    const modules = sketches.map((sketch, number) => module(`m${number}`, [], sketch));
    const run = { ...spec(modules), params } as RunSpec;
    assert.equal(hasSeveralReaders(run, 'share:lab/in/a'), expected, `case ${at}`);
  }
});
