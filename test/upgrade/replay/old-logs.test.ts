/** Opens old logs that need more than a replay: with unusual commands, or with damage. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { imageReader } from '../../../sim/ports/disk.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { salvageLog } from '../../../src/runtime/member/salvage.ts';
import { recoverLog } from '../../../src/runtime/storage/recover.ts';
import { isOldSnapshot } from '../../../src/upgrade/replay/old-data.ts';
import {
  DiskNode,
  filesOf,
  flipped,
  joinedBy,
  withCommand,
  type Image,
} from '../../runtime/storage/accepted-runs.ts';
import { imageOf, recordedCluster } from '../recorded-disks.ts';
import { follow, foundedAt } from './old-logs.ts';

const tooLong = { type: 'queuePause', now: 1, on: true, reason: 'x'.repeat(5000) } as const;

test("a command beyond the decoder's limits is applied as its old leader applied it", () => {
  const upgraded = new DiskNode(withCommand(foundedAt(7), tooLong)).start();
  for (const { host } of [upgraded, new DiskNode(upgraded.image).start()])
    assert.match(host.replica!.state.queuePaused!.reason, /^x+$/);
});

test('such a command is damage in a current log', () => {
  const { host } = new DiskNode(withCommand(foundedAt(LEVEL), tooLong)).start();
  assert.match(host.damaged!.reason, /cannot be read/);
});

test('a follower of an old cell keeps the old format, and says that the upgrade waits', () => {
  const image = joinedBy(foundedAt(9), 'other', 'voters');
  const node = new DiskNode(image, { snapshotEntries: 1, snapshotLogBytesMax: 0 }).start();
  const { host, fake } = node;
  for (let second = 0; second < 80; second++) {
    follow(node, {
      type: 'queuePause',
      now: 1,
      on: true,
      reason: `pause ${second}`,
      write: `${second}`,
    });
    host.tick();
  }
  assert.match(host.replica!.state.queuePaused!.reason, /^pause/);
  assert.ok(isOldSnapshot(recoverLog(node.disk).snapshot!.sections));
  assert.match(fake.context.troubles.list()[0]!.text, /still at level 9/);
  follow(node, { type: 'level', now: 1, level: 10 });
  host.tick();
  assert.deepEqual(fake.context.troubles.list(), []);
  assert.equal(isOldSnapshot(recoverLog(node.disk).snapshot!.sections), false);
});

function salvaged(image: Image): string[] {
  const { state } = salvageLog(imageReader(image), '', nodeId('node-1'));
  assert.equal(state.level, 10);
  return Array.from(state.runs.values(), ({ modules }) => modules.map(({ phase }) => phase).join());
}

for (const level of [0, 4, 5, 9]) {
  test(`a log of level ${level} is salvaged by its own rules`, () => {
    for (const story of ['three', 'without a snapshot'] as const) {
      const { disks, succeeded } = recordedCluster(story, level);
      const successes = salvaged(imageOf(disks[0]!))
        .join()
        .match(/succeeded/g)!.length;
      assert.equal(successes, Object.values(succeeded).flat().length, story);
    }
  });

  test(`a damaged snapshot of level ${level} loses only the damaged run`, () => {
    const image = imageOf(recordedCluster('three', level).disks[0]!);
    const [snapshot] = filesOf(image).snapshots;
    const damaged = flipped(image, snapshot!, image.get(snapshot!)!.length - 50);
    const [whole, rest] = [salvaged(image), salvaged(damaged)];
    assert.ok(rest.length >= whole.length - 1, `${rest.length} of ${whole.length} runs`);
    for (const run of rest) assert.ok(whole.includes(run));
  });
}
