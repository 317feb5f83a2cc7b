/** Tests S32 and L11: which blobs a sweep must keep, and which it must remove. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { runIdOf } from '../../../src/core/cell/spec/run-id.ts';
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import type { CellEvent, Command, FilesRef, RunPhase } from '../../../src/core/cell/spec/types.ts';
import { cellId, type RunId } from '../../../src/core/lib/ids.ts';
import { encodeTree } from '../../../src/protocol/blobs/tree-codec.ts';
import { HousekeepingChecker } from '../../../sim/checkers/files/housekeeping.ts';
import { simBlobOf } from '../../../sim/workload/files.ts';
import { CELL, entry, FakeNode, Reports } from './fakes.ts';

class Story {
  readonly reports = new Reports();
  readonly node = new FakeNode('a');
  areAllOff = false;
  readonly other = new FakeNode('b');
  readonly checker = new HousekeepingChecker(
    this.reports.report,
    (id) => [this.node, this.other].find((node) => node.id === id),
    () => this.areAllOff,
  );
  readonly file = simBlobOf(new TextEncoder().encode('a file'));
  readonly tree = simBlobOf(
    encodeTree([{ path: 'p', cid: this.file.cid, size: 6, executable: false }]),
  );

  constructor() {
    for (const { cid, bytes } of [this.file, this.tree]) this.node.blobs.put(cid, bytes);
    this.applied();
  }

  applied(cell = CELL, node = this.node, events: CellEvent[] = [], command?: Command): void {
    this.checker.applied({
      node,
      cell,
      entry: entry(1, 1),
      command,
      reply: undefined,
      events,
      first: true,
    });
  }

  /** It has left the list. */
  run(number: number, phase: RunPhase, finishedAt = 0, node = this.node): void {
    const files: FilesRef = { kind: 'tree', cid: this.tree.cid, name: '', size: 6, count: 1 };
    const run = {
      number,
      runId: `r${number}` as RunId,
      phase,
      finishedAt,
      spec: { params: {}, bundles: {} },
      modules: [{ outcome: { files: { o: files } }, checkpoint: null, executions: [] }],
    };
    node.state.runs.set(number, run as unknown as RunRecord);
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
});

/** Starts a sweep while another cell needs the file. */
function besideAnotherCell({ hasCopy = false, isNeededHere = false, isRelated = true }): Story {
  const story = new Story();
  if (isRelated)
    story.other.state.lineage.former.push({
      id: CELL,
      last: 1,
      agreed: 1,
      lastRun: 1,
      agreedRun: 1,
    });
  story.applied(cellId('d'.repeat(32)), story.other);
  story.run(1, 'running', 0, story.other);
  if (isNeededHere) story.run(2, 'running');
  if (hasCopy) story.other.blobs.put(story.file.cid, story.file.bytes);
  story.checker.sweeping(story.node);
  return story;
}

test('S32: another cell excuses only the deletion of a spare copy that it alone needs', () => {
  besideAnotherCell({ hasCopy: true }).removed().none();
  besideAnotherCell({ hasCopy: false }).removed().only('S32');
  besideAnotherCell({ hasCopy: true, isNeededHere: true }).removed().only('S32');
  const decayed = besideAnotherCell({ hasCopy: true });
  decayed.other.blobs.flip(decayed.file.cid, 0);
  decayed.removed().only('S32');
});

test('S32: a node that is cut off may delete only a spare copy for runs that it has missed', () => {
  const cutOff = ({ hasCopy = true, knowsRun = false }): Reports => {
    const story = new Story();
    story.applied(CELL, story.other);
    const runId = runIdOf(CELL, 1);
    for (const node of [story.node, story.other]) {
      story.run(1, 'running', 0, node);
      Object.assign(node.state, { cellId: CELL });
      Object.assign(node.state.runs.get(1)!, { runId });
    }
    const { state } = knowsRun ? story.node : new FakeNode('a');
    Object.assign(story.node, { runtime: { cell: CELL, cutOff: { known: { state } } } });
    if (hasCopy) story.other.blobs.put(story.file.cid, story.file.bytes);
    story.checker.sweeping(story.node);
    return story.removed();
  };
  assert.deepEqual(cutOff({}).excused, ['S32/cut-off']);
  cutOff({ hasCopy: false }).only('S32');
  cutOff({ knowsRun: true }).only('S32');
});

test('S32: a node cannot know what a cell needs that shares no history with its own', () => {
  const stranger = besideAnotherCell({ isRelated: false });
  stranger.removed().none();
  assert.deepEqual(stranger.reports.excused, ['S32/unrelated-cell']);
  besideAnotherCell({ isRelated: false, isNeededHere: true }).removed().only('S32');
});

test('S32: a node forgets its cells only if its disk is wiped', () => {
  const afterReplacement = (isCopy: boolean): Reports => {
    const story = besideAnotherCell({});
    story.checker.diskReplaced(story.node, isCopy ? story.other : undefined);
    story.node.up = false;
    return story.removed();
  };
  assert.deepEqual(afterReplacement(false).excused, ['S32/unrelated-cell']);
  afterReplacement(true).only('S32');
});

test('S32: a cell that has imported from the node relies on it only for imported runs', () => {
  const target = cellId('d'.repeat(32));
  const withRunOf = (origin: typeof CELL): Reports => {
    const story = besideAnotherCell({ isRelated: false });
    story.applied(target, story.other, [], { type: 'adopt', cell: CELL } as Command);
    Object.assign(story.other.state.runs.get(1)!, { runId: runIdOf(origin, 1) });
    story.checker.sweeping(story.node);
    return story.removed();
  };
  assert.deepEqual(withRunOf(target).excused, ['S32/unrelated-cell']);
  withRunOf(CELL).only('S32');
});

test("S32: only a run that has finished in the node's own cell gives up the last copy", () => {
  const story = ({ isFinishedHere = true, hasSecondRun = false, isRemoved = false }): Reports => {
    const one = besideAnotherCell({});
    const runElsewhere = (number: number): void => {
      const runId = runIdOf(CELL, number);
      one.run(number, 'running', 0, one.other);
      Object.assign(one.other.state.runs.get(number)!, { runId });
    };
    runElsewhere(1);
    if (hasSecondRun) runElsewhere(2);
    one.node.state.cellId = CELL;
    if (isFinishedHere) one.run(1, 'succeeded');
    if (isRemoved) {
      const run = { run: 1, runId: runIdOf(CELL, 1), at: 0 };
      one.applied(CELL, one.node, [{ type: 'runFinal', ...run, phase: 'succeeded' }]);
      one.node.state.runs.delete(1);
    }
    one.checker.sweeping(one.node);
    return one.removed();
  };
  assert.deepEqual(story({}).excused, ['S32/finished-run']);
  assert.deepEqual(story({ isRemoved: true }).excused, ['S32/finished-run']);
  story({ isFinishedHere: false }).only('S32');
  story({ hasSecondRun: true }).only('S32');
});

test('S32: a cell that has closed or lost all its members needs nothing', () => {
  const closed = besideAnotherCell({});
  closed.other.state.closedFor = CELL;
  closed.removed().none();
  const abandoned = besideAnotherCell({});
  abandoned.checker.dropping(abandoned.other);
  abandoned.removed().none();
});

test("S32: confirming that nodes are off gives up another cell's needs, but not the own cell's", () => {
  const [other, own] = [besideAnotherCell({}), besideAnotherCell({ isNeededHere: true })];
  other.areAllOff = own.areAllOff = true;
  other.removed().none();
  assert.deepEqual(other.reports.excused, ['S32/confirmed-off']);
  own.removed().only('S32');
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
