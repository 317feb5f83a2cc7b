/**
 * Tests that snapshots are frequent enough for a fast start, yet never write more than the log
 * does.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { CellEvent } from '../../../src/core/cell/spec/types.ts';
import type { Entry } from '../../../src/core/raft/types.ts';
import { SnapshotPace } from '../../../src/runtime/member/snapshot-pace.ts';

const MIB = 1024 * 1024;

function apply(pace: SnapshotPace, count: number, bytes: number): void {
  const entry: Entry = { index: 1, term: 1, kind: 'command', data: new Uint8Array(bytes) };
  for (let i = 0; i < count; i += 1) pace.applied(entry);
}

test('snapshots a small state after a fixed number of entries or bytes', () => {
  const pace = new SnapshotPace({ snapshotEntries: 100 });
  apply(pace, 99, 10);
  assert.deepEqual([pace.isDue(99), pace.isDue(100)], [false, true]);
  pace.begun();
  apply(pace, 31, MIB);
  assert.equal(pace.isDue(31), false);
  apply(pace, 1, MIB);
  assert.equal(pace.isDue(32), true);
});

test('snapshots a large state when the log reaches the size of the last snapshot', () => {
  const pace = new SnapshotPace({ snapshotEntries: 100 });
  pace.taken([new Uint8Array(3 * MIB), new Uint8Array(MIB)]);
  apply(pace, 1000, 1024);
  assert.equal(pace.isDue(1000), false);
  apply(pace, 3100, 1024);
  assert.equal(pace.isDue(4100), true);
  // Entries applied while the snapshot is written count toward the next one.
  pace.begun();
  apply(pace, 1100, 1024);
  pace.taken([new Uint8Array(MIB)]);
  assert.equal(pace.isDue(1100), true);
});

test("the log is compacted when it reaches its memory limit, regardless of the state's size", () => {
  const pace = new SnapshotPace({ snapshotEntries: 100 });
  pace.taken([new Uint8Array(400 * MIB)]);
  apply(pace, 127, MIB);
  assert.equal(pace.isDue(20_000), false);
  apply(pace, 1, MIB);
  assert.equal(pace.isDue(128), true);
});

test('a large state does not let short entries pile up for the next start to replay', () => {
  const pace = new SnapshotPace();
  pace.taken([new Uint8Array(200 * MIB)]);
  apply(pace, 100_000, 250);
  assert.deepEqual([pace.isDue(99_999), pace.isDue(100_000)], [false, true]);
});

for (const type of ['jobStored', 'runFinal'])
  test(`the next start replays at most 50,000 times \`${type}\`, however few entries have them`, () => {
    const pace = new SnapshotPace();
    pace.taken([new Uint8Array(100 * MIB)]);
    const entry: Entry = { index: 1, term: 1, kind: 'command', data: new Uint8Array(250) };
    const events = Array.from({ length: 250 }, () => ({ type }) as CellEvent);
    for (let i = 1; i < 200; i += 1) pace.applied(entry, events);
    assert.equal(pace.isDue(199), false);
    pace.applied(entry, events);
    assert.equal(pace.isDue(200), true);
    pace.begun();
    assert.equal(pace.isDue(0), false);
  });

test('as the state grows, the total size of all snapshots stays below twice the log size', () => {
  const pace = new SnapshotPace({ snapshotEntries: 20 });
  const [entryBytes, stateBytesPerEntry] = [100, 80];
  let [written, logged, state, since] = [0, 0, 0, 0];
  for (let i = 0; i < 20_000; i += 1) {
    apply(pace, 1, entryBytes);
    logged += entryBytes;
    state += stateBytesPerEntry;
    since += 1;
    if (!pace.isDue(since)) continue;
    pace.begun();
    pace.taken([new Uint8Array(state)]);
    written += state;
    since = 0;
  }
  assert.ok(
    written > logged / 2 && written < 2 * logged,
    `${written} bytes of snapshots for ${logged} of log`,
  );
});

test('a node that saves memory snapshots after a quarter of the log', () => {
  const pace = new SnapshotPace({ savesMemory: true });
  apply(pace, 1, 10);
  assert.deepEqual([pace.isDue(4999), pace.isDue(5000)], [false, true]);
  pace.begun();
  pace.taken([new Uint8Array(40 * MIB)]);
  apply(pace, 9, MIB);
  assert.equal(pace.isDue(9), false);
  apply(pace, 1, MIB);
  assert.equal(pace.isDue(10), true);
});
