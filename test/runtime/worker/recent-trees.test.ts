/** A file list's blobs are checked once for a burst of modules, and again when in doubt. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { FilesRef, FileTree } from '../../../src/core/cell/spec/types.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import {
  RECENT_TREE_CHECK_MS,
  RECENT_TREE_FILES_MIN,
  RecentTrees,
} from '../../../src/runtime/worker/recent-trees.ts';

const cid = 'list' as Cid;
const ref: FilesRef = { kind: 'tree', cid, name: '', size: 0, count: 0 };
const tree: FileTree = {
  files: Array.from({ length: RECENT_TREE_FILES_MIN }, (_, i) => ({
    path: `${i}`,
    cid,
    size: 0,
    executable: false,
  })),
  folders: [],
};

test('a cached directory listing must be rechecked after a timeout, a removal or a missing blob', () => {
  const world = { now: 0, removals: 0 };
  const context = { now: () => world.now, after: () => ({ cancel: () => {} }) };
  const recent = new RecentTrees(context, world);
  recent.add(ref, tree);
  assert.equal(recent.add(ref, { ...tree }), tree);
  assert.equal(recent.get({ ...ref, details: { cid, digest: '' } }), undefined);
  const doubts = [
    () => void (world.now += RECENT_TREE_CHECK_MS),
    () => void world.removals++,
    () => recent.distrust(),
  ];
  for (const doubt of doubts) {
    recent.beginCheck([tree], 'run')();
    assert.deepEqual(
      [recent.isChecked(tree, 'run'), recent.isChecked(tree, 'other')],
      [true, false],
    );
    const endCheck = recent.beginCheck([tree], 'run');
    doubt();
    endCheck();
    assert.equal(recent.isChecked(tree, 'run'), false);
  }
});

test("a function's code must be rechecked after a timeout, a removal or a missing blob", () => {
  const world = { now: 0, removals: 0 };
  const context = { now: () => world.now, after: () => ({ cancel: () => {} }) };
  const recent = new RecentTrees(context, world);
  const doubts = [
    () => void (world.now += RECENT_TREE_CHECK_MS),
    () => void world.removals++,
    () => recent.distrust(),
  ];
  for (const doubt of doubts) {
    recent.codeChecked(ref);
    assert.equal(recent.isCodeChecked(ref), true);
    assert.equal(recent.isCodeChecked({ ...ref, cid: 'other' as Cid }), false);
    doubt();
    assert.equal(recent.isCodeChecked(ref), false);
  }
});

test('executions that start together share one reading of a file list', () => {
  const context = { now: () => 0, after: () => ({ cancel: () => {} }) };
  const recent = new RecentTrees(context, { removals: 0 });
  const reads: ((error: Error | undefined, tree: FileTree) => void)[] = [];
  const loaded: unknown[] = [];
  const load = (): void =>
    recent.load(
      ref,
      (done) => void reads.push(done),
      (error, list) => void loaded.push(error?.message ?? list),
    );
  for (const error of [new Error('unreadable'), undefined]) {
    load();
    load();
    reads.at(-1)!(error, tree);
  }
  load();
  assert.deepEqual([reads.length, loaded], [2, ['unreadable', 'unreadable', tree, tree, tree]]);
});
