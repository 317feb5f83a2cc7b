/** Tests that a run with a missed effect is paused, however its follower comes to lead. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import type { Command } from '../../../src/core/cell/spec/types.ts';
import { fenceAt } from '../../../src/core/cell/state/lineage/lineage.ts';
import type { CellState } from '../../../src/core/cell/state/state.ts';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { checkLog } from '../../../src/io/log-directory/check-log.ts';
import { rebuildLog } from '../../../src/io/log-directory/recover-log.ts';
import { MISSED_EFFECTS_REASON } from '../../../src/upgrade/replay/missed-effects.ts';
import { recoverLog } from '../../../src/runtime/storage/recover.ts';
import { imageReader } from '../../../sim/ports/disk.ts';
import { cellName, module, spec, start as now, succeeded } from '../../core/cell/support/cells.ts';
import {
  DiskNode,
  filesOf,
  joinedBy,
  withCommand,
  type Image,
} from '../../runtime/storage/accepted-runs.ts';
import { follow, foundedAt } from './old-logs.ts';

const self = nodeId('self');
const accepted = withCommand(foundedAt(7), {
  type: 'submit',
  now,
  requestKey: 'order',
  spec: spec([module('invoice', [], { effectful: true })]),
});
const { state: initial } = new DiskNode(accepted).start().host.replica!;
const run = [...initial.runs.keys()][0]!;
const place = { run, module: 0, inputsHash: '' };

// The replay refuses this claim, but its result shows that the leader granted it.
const claimed = withCommand(accepted, {
  type: 'claimBatch',
  now,
  claims: [{ ...place, session: 1 }],
});
const fence = fenceAt(initial, recoverLog(imageReader(claimed)).entries.at(-1)!.index, 0);
const result: Command = {
  type: 'results',
  now,
  jitter: 0,
  items: [{ ...place, generation: 1, fence, outcome: succeeded() }],
};
const finished = withCommand(claimed, result);
const onFollower = joinedBy(finished, 'other', 'voters');

const rise: Command = { type: 'level', now, level: 10 };

/** Lets a follower commit its log and these commands, and replace them with a snapshot. */
function compacted(image: Image, ...commands: Command[]): Image {
  const node = new DiskNode(image, { snapshotEntries: 1, snapshotLogBytesMax: 0 }).start();
  follow(node, ...commands);
  const { raft } = node.host.replica!;
  assert.equal(raft.snapshot.index, raft.lastIndex);
  assert.notDeepEqual(filesOf(node.image).snapshots, []);
  return node.image;
}

function runsToPause(image: Image): number[] {
  const { missedEffects, state } = new DiskNode(image).start().host.replica!;
  return missedEffects.runsToPause(state).map(({ number }) => number);
}

function assertPaused({ runs }: CellState): void {
  assert.equal(runs.get(run)!.paused?.reason, MISSED_EFFECTS_REASON);
}

test('a follower remembers a missed effect across snapshots and restarts, until the pause', () => {
  const image = compacted(compacted(compacted(onFollower), rise), {
    type: 'retire',
    now,
    runs: [],
  });
  assert.deepEqual(runsToPause(image), [run]);
  const pause = { type: 'runPause', now, run, on: true, reason: MISSED_EFFECTS_REASON } as const;
  assert.deepEqual(runsToPause(compacted(image, pause, { ...pause, on: false })), []);
});

test('a follower recognises a result whose claim precedes its snapshot and restart', () => {
  const image = compacted(joinedBy(claimed, 'other', 'voters'));
  assert.deepEqual(runsToPause(compacted(image, rise)), []);
  assert.deepEqual(runsToPause(compacted(image, result, rise)), [run]);
});

test('a takeover pauses the run', () => {
  for (const image of [onFollower, compacted(onFollower)]) {
    const { host, fake } = new DiskNode(image).start();
    fake.connected.add(nodeId('other'));
    host.takeOver(false);
    fake.pass(5000);
    assertPaused(host.replica!.state);
    assert.ok(fake.notes.some(({ event }) => event === 'effects-missed'));
  }
});

test('a leader that inherits an unfinished merge pauses the run', () => {
  const merging = withCommand(finished, { type: 'move', now, senior: cellName });
  assertPaused(new DiskNode(merging).start().host.replica!.state);
});

test('recovering a complete log pauses the run', async (t) => {
  for (const image of [onFollower, compacted(onFollower)]) {
    const directory = mkdtempSync(join(tmpdir(), 'skein-missed-'));
    t.after(() => rmSync(directory, { recursive: true }));
    for (const [name, bytes] of image) writeFileSync(join(directory, name), bytes);
    const { folder, held } = await rebuildLog(directory, checkLog(directory, self), self, now);
    assertPaused(checkLog(folder, self).salvaged.state);
    assert.equal(held.runs.length, 1);
  }
});
