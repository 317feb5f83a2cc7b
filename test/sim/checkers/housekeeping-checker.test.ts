/** Tests S32 and L11: which blobs a sweep must keep, and which it must remove. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import type { FilesRef, RunPhase } from '../../../src/core/cell/spec/types.ts';
import { cellId, type RunId } from '../../../src/core/lib/ids.ts';
import { encodeTree } from '../../../src/protocol/blobs/tree-codec.ts';
import { HousekeepingChecker } from '../../../sim/checkers/files/housekeeping.ts';
import { simBlobOf } from '../../../sim/workload/files.ts';
import { CELL, entry, FakeNode, Reports } from './fakes.ts';

class Story {
  readonly reports = new Reports();
  readonly node = new FakeNode('a');
  readonly checker = new HousekeepingChecker(this.reports.report);
  readonly file = simBlobOf(new TextEncoder().encode('a file'));
  readonly tree = simBlobOf(
    encodeTree([{ path: 'p', cid: this.file.cid, size: 6, executable: false }]),
  );

  constructor() {
    for (const { cid, bytes } of [this.file, this.tree]) this.node.blobs.put(cid, bytes);
    this.applied();
  }

  applied(cell = CELL): void {
    this.checker.applied({
      node: this.node,
      cell,
      entry: entry(1, 1),
      command: undefined,
      reply: undefined,
      events: [],
      first: true,
    });
  }

  /** It has left the list. */
  run(number: number, phase: RunPhase, finishedAt = 0): void {
    const files: FilesRef = { kind: 'tree', cid: this.tree.cid, name: '', size: 6, count: 1 };
    const run = {
      number,
      runId: `r${number}` as RunId,
      phase,
      finishedAt,
      spec: { params: {}, bundles: {} },
      modules: [{ outcome: { files: { o: files } }, checkpoint: null, executions: [] }],
    };
    this.node.state.runs.set(number, run as unknown as RunRecord);
  }

  removed(): Reports {
    this.checker.removing(this.node, this.file.cid);
    return this.reports;
  }
}

test('S32: pinned blobs and blobs referenced by an active run must not be deleted', () => {
  const needed = new Story();
  needed.run(1, 'running');
  needed.checker.sweeping(needed.node);
  needed.removed().only('S32');
  const pinned = new Story();
  pinned.node.blobs.pins.add(pinned.file.cid);
  pinned.removed().only('S32');
  const ended = new Story();
  ended.run(1, 'succeeded');
  ended.checker.sweeping(ended.node);
  ended.removed().none();
  assert.deepEqual([ended.checker.sweeps, ended.checker.removed], [1, 1]);
});

test('S32: a node may delete a blob that is corrupt or was not known to be needed', () => {
  const later = new Story();
  later.run(1, 'running');
  later.checker.sweeping(later.node);
  later.run(1, 'succeeded');
  later.run(2, 'running');
  later.removed().none();
  const damaged = new Story();
  damaged.run(1, 'running');
  damaged.checker.sweeping(damaged.node);
  damaged.node.blobs.flip(damaged.file.cid, 0);
  damaged.removed().none();
  assert.equal(damaged.checker.removed, 0);
  const elsewhere = new Story();
  elsewhere.run(1, 'running');
  elsewhere.checker.sweeping(elsewhere.node);
  elsewhere.applied(cellId('d'.repeat(32)));
  elsewhere.removed().none();
});

test('L11: blobs that have been unused for a long time must be garbage-collected', () => {
  const story = new Story();
  story.node.blobs.put(story.file.cid, story.file.bytes, undefined, 50);
  story.node.blobs.put(story.tree.cid, story.tree.bytes, undefined, 50);
  story.checker.demandSwept(story.node, 40);
  story.run(1, 'succeeded', 100);
  story.checker.demandSwept(story.node, 90);
  story.reports.none();
  story.checker.demandSwept(story.node, 110);
  story.reports.only('L11');
});
