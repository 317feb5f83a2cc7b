import assert from 'node:assert/strict';
import test from 'node:test';
import {
  resultIdentities,
  type SavedResult,
} from '../../../src/core/cell/spec/shares/result-identity.ts';
import type { ForeachSpec } from '../../../src/core/cell/spec/lists/foreach-spec.ts';
import {
  isResultRecord,
  RECORDED_FILES_MAX,
  updateRecord,
  withUnknownGenerations,
  type RecordUpdate,
} from '../../../src/io/results/leftovers/result-record.ts';

/** The paths of each item's files, separated by spaces. A module without items has only ''. */
type Files = Readonly<Record<string, string>>;

/** Items with a dot in their names stand for files, and the others for the values of a list. */
function resultsOf(pattern: string, files: Files, name = 'make'): SavedResult[] {
  const values = Object.keys(files).filter((item) => !item.includes('.'));
  const foreach = { source: { type: 'list', values } } as unknown as ForeachSpec;
  const module = '' in files ? { name } : { name, foreach };
  const identityOf = resultIdentities('p', module, { name: 'o', pattern });
  return Object.entries(files).map(([item, paths]) => ({
    ...identityOf(item),
    files: paths.split(' ').map((path) => [path, 'content']),
  }));
}

/** Returns the leftovers of the last run. Those that may be removed have a minus sign. */
function leftoversOf(...runs: SavedResult[][]): string {
  let update = updateRecord([], [], new Set());
  for (const run of runs) update = updateRecord(update.record, run, new Set());
  return update.leftovers.map(({ path, isReplaced }) => (isReplaced ? `-${path}` : path)).join(' ');
}

const cases: [title: string, pattern: string, first: Files, second: Files, expected: string][] = [
  ['fewer files', 'out', { '': '1 2 d/3' }, { '': '1' }, '-2 -d/3'],
  ['only new names', 'out', { '': 'v1/x' }, { '': 'v2/y' }, '-v1/x'],
  ['new names of an item', '*.png', { a: 'x', b: 'y' }, { b: 'y', a: 'z' }, '-x'],
  ['an absent item with its own directory', '${{ item }}', { a: 'a/1' }, { b: 'b/1' }, ''],
  ['an absent item in the same directory', 'out', { a: '1 log' }, { b: '2 log' }, '1'],
  ['a file that an absent item shares', 'out', { a: 'x', b: 'x y' }, { b: 'y' }, 'x'],
  ['a file that all items have dropped', 'out', { a: 'x 1', b: 'x 2' }, { a: '1', b: '2' }, '-x'],
  ['a file that moves to another item', 'out', { a: '1 2', b: '3' }, { a: '1', b: '2 3' }, ''],
  ['a directory for each parameter', 'out/${{ params.s }}', { '': 'a/1' }, { '': 'b/1' }, ''],
  ['a prefix for each parameter', '${{ params.s }}-*', { '': 'a-1' }, { '': 'b-1' }, 'a-1'],
  ['new names of a file item', '${{ item.stem }}', { 'a.mov': 'a/x' }, { 'a.mov': 'a/y' }, '-a/x'],
  ['fewer files of a file item', '*.png', { 'a.mov': '1 2' }, { 'a.mov': '1' }, '-2'],
  [
    'namesakes in two directories',
    '${{ item.dir }}',
    { 'a.mov': 'x/m/1' },
    { 'a.mov': 'x/n/1' },
    'x/m/1',
  ],
  [
    'namesakes in one directory',
    '${{ item.s }}/${{ item.l }}',
    { 's.1': 's/1' },
    { 's.1': 's/2' },
    's/1',
  ],
];

for (const [title, pattern, first, second, expected] of cases)
  test(`finds the leftovers after ${title}, also when repeated`, () => {
    const [earlier, later] = [resultsOf(pattern, first), resultsOf(pattern, second)];
    assert.equal(leftoversOf(earlier, later), expected);
    assert.equal(leftoversOf(earlier, later, later), expected);
  });

test('a file that another module also has is not a leftover', () => {
  const other = resultsOf('out', { '': '2 9' }, 'other');
  const [first, second] = [resultsOf('out', { '': '1 2 3' }), resultsOf('out', { '': '1' })];
  assert.equal(leftoversOf(other, first, second), '-3');
  assert.equal(leftoversOf(first, other, second), '-3');
});

test('an incomplete result replaces nothing', () => {
  const incomplete = resultsOf('out', { '': '1' }).map((result) => ({ ...result, name: null }));
  assert.equal(leftoversOf(resultsOf('out', { '': '1 2' }), incomplete), '2');
});

test('a record with a path outside its directory is invalid', () => {
  const isValid = (path: string): boolean => isResultRecord(resultsOf('out', { '': path }));
  assert.deepEqual(['a/b', '../b', '/b'].map(isValid), [true, false, false]);
});

test('a record of results that accumulate forgets the oldest files [full]', () => {
  const paths = Array.from({ length: RECORDED_FILES_MAX }, (_, at) => at).join(' ');
  const earlier = resultsOf('out', { '': `${paths} oldest` });
  const { record } = updateRecord(earlier, resultsOf('out', { '': 'new' }), new Set());
  assert.ok(record[0]!.files.map(([path]) => path).join(' ') === `new ${paths}`);
});

/** Returns the files that the last run moves away. Each run saves one result of the same output. */
function supersededBy(record: readonly SavedResult[], ...runs: string[]): string {
  let update: RecordUpdate = { record, leftovers: [] };
  for (const paths of runs)
    update = updateRecord(update.record, resultsOf('out', { '': paths }), new Set());
  const superseded = update.leftovers.filter(({ relation }) => relation === 'superseded');
  return superseded.map(({ path }) => path).join(' ');
}

test('repeating an earlier night supersedes no other night', () => {
  const nights = ['README mon', 'README tue', 'README wed'];
  assert.equal(supersededBy([], ...nights, 'README tue'), '');
  assert.equal(supersededBy([], ...nights, 'README wed'), '');
  assert.equal(supersededBy([], 'README mon mon.log', 'README tue', 'README mon'), 'mon.log');
});

test('a record that does not say which files were saved together supersedes none', () => {
  const record = resultsOf('out', { '': 'tue mon' }).map(withUnknownGenerations);
  assert.equal(supersededBy(record, 'tue'), '');
  assert.equal(supersededBy(record, 'tue', 'tue'), '');
  assert.equal(supersededBy(record, 'wed wed.log', 'wed'), 'wed.log');
});
