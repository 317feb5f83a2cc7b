/** The layout of outputs whose paths have expressions, on disk and in a zip archive. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { FilesRef } from '../../src/core/cell/spec/types.ts';
import { resultEntries } from '../../src/http/server/archive.ts';
import { finalArtifacts, layOutResults } from '../../src/io/results/layout.ts';
import type { OutputTree } from '../../src/io/results/result-tree.ts';
import { module, spec } from '../core/cell/support/cells.ts';
import { file, list, over } from '../core/cell/support/foreach-cells.ts';

/** Returns the paths in the archive of a run in which each item produced one of these trees. */
function archived(pattern: string, trees: readonly OutputTree[]): string[] {
  const files = { inputs: [], outputs: [{ name: 'o', pattern }] };
  const run = spec([module('encode', [], { ...over(list()), files })]);
  const items = trees.map((_tree, index) => ({
    name: `encode[${index}]`,
    item: { of: 'encode', index },
    items: null,
    files: { o: {} as FilesRef },
  }));
  const modules = [{ name: 'encode', item: null, items: trees.length, files: {} }, ...items];
  const artifacts = finalArtifacts(run, modules).map((each, at) => ({ ...each, ...trees[at]! }));
  return resultEntries('run', layOutResults(run, modules, artifacts)).map(({ path }) => path);
}

test('colliding file names get the module name and item index as a prefix', () => {
  const paths = ['out/a/x.mp4', 'out/a/X.mp4', 'out/b/x.mp4'];
  const trees = paths.map((path) => ({ files: [file(path)], folders: [] }));
  assert.deepEqual(archived('out/${{ item.dir }}/${{ item.stem }}.mp4', trees), [
    'run/a/encode-0-x.mp4',
    'run/a/encode-1-X.mp4',
    'run/b/x.mp4',
  ]);
});

test('an archive includes copies of the files in a symlinked directory', () => {
  const marks = { mode: 0o755, changedUs: 0 };
  const folders = [
    { path: 'site/v2', marks },
    { path: 'site/latest', marks, link: 'site/v2' },
  ];
  assert.deepEqual(archived('site', [{ files: [file('site/v2/index.html')], folders }]), [
    'run/v2/',
    'run/v2/index.html',
    'run/latest/index.html',
  ]);
});
