/**
 * A bit flips in one node's snapshot. In nats-io/nats-server#7556 that node later became leader and
 * deleted live data as garbage. Here it must stop acting as its old member and rejoin as a new,
 * empty one, and no acknowledged run may be lost.
 */
import { listStorage } from '../../../src/runtime/storage/names.ts';
import { imageReader } from '../../ports/disk.ts';
import { flipSnapshots } from '../disks.ts';
import type { Scenario } from '../scenario.ts';

export const flippedSnapshot: Scenario = {
  name: 'flipped-snapshot',
  description: "a bit flips in one node's snapshot just as the leader dies",
  proof: {
    argument:
      "Only the snapshot's checksum protects its node from a wrong state. A node that used the snapshot would act as its old member, and the scenario asserts that this never happens.",
  },
  scenery: {
    nodes: 5,
    storage: { snapshotEntries: 20, snapshotLogBytesMax: 0, tailEntriesMax: 0, segmentBytes: 2000 },
  },
  play(scene) {
    const workload = scene.clients();
    const [a, b, ...rest] = scene.five();
    // Wait until the log is compacted. Until then the node could rebuild its state from the log, so
    // a damaged snapshot would be harmless.
    const needed = (): boolean => {
      const { segments, snapshots } = listStorage(imageReader(b.disk.syncedImage()));
      return snapshots.length > 0 && (segments[0]?.sequence ?? 0) > 1;
    };
    scene.until('a snapshot with a compacted log', needed, 20_000, 50);
    const member = scene.member(b);
    const count = flipSnapshots(scene, b);
    scene.demand('S5', count > 0, 'scenario setup failed: the node has no snapshot');
    scene.demandSilence(member, 'its snapshot is damaged');
    scene.crash(a, 'power');
    scene.boot(b);
    scene.demand(
      'S5',
      b.runtime?.host.damaged !== undefined,
      `${b.name} did not detect that its snapshot is damaged`,
    );
    scene.newLeader(rest);
    const back = (): boolean => b.runtime?.host.isMember === true && scene.member(b) !== member;
    scene.demandWithin('L4', 40_000, back, `${b.name} did not rejoin as a new member`);
    scene.boot(a);
    scene.demandAllIsWell(workload);
  },
};
