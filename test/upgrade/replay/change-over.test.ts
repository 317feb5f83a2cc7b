/** Boots the recorded disks of several levels, and crashes nodes while they change over. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { SimNode } from '../../../sim/sim-node.ts';
import { imageReader } from '../../../sim/ports/disk.ts';
import { recoverLog } from '../../../src/runtime/storage/recover.ts';
import { isOldSnapshot } from '../../../src/upgrade/replay/old-data.ts';
import { byTier } from '../../support/tiers.ts';
import { recordedCluster, recordedClusters, Upgrade } from '../../upgrade/recorded-disks.ts';

const logOf = ({ disk }: SimNode) => recoverLog(imageReader(disk.syncedImage()));

test('all members change over at one entry, and then need no old code to start', () => {
  new Upgrade(recordedCluster('three', 5)).play((upgrade) => {
    upgrade.bootAll();
    upgrade.demandUpgraded();
    const changes = upgrade.notes.filter(({ event }) => event === 'log-upgraded');
    assert.equal(changes.length, 3);
    for (const { node, data } of changes) {
      assert.deepEqual(data, changes[0]!.data);
      assert.equal(isOldSnapshot(logOf(node).snapshot!.sections), false);
    }
  });
});

test('a follower that the change-over needs gets the old snapshot first', () => {
  new Upgrade(recordedCluster('behind the snapshot', 7)).play((upgrade) => {
    const lastOf = (node: SimNode): number => logOf(node).entries.at(-1)!.index;
    const [behind, , ahead] = upgrade.cluster.nodes.toSorted((a, b) => lastOf(a) - lastOf(b));
    upgrade.bootAll([behind!, ahead!]);
    const hasSnapshot = (): boolean => behind!.replica!.raft.snapshot.index > lastOfStart;
    const lastOfStart = lastOf(behind!);
    upgrade.until('the snapshot', hasSnapshot, 30_000);
    assert.equal(behind!.replica!.oldLevel, 7);
    upgrade.demandUpgraded([behind!, ahead!]);
  });
});

test('a node that returns with an old disk takes over, and merges with the upgraded cell', () => {
  new Upgrade(recordedCluster('three', 5)).play((upgrade) => {
    const [laptop, ...others] = upgrade.cluster.nodes;
    upgrade.bootAll(others);
    upgrade.demandUpgraded(others);
    upgrade.isolate(laptop!);
    upgrade.boot(laptop!);
    upgrade.demandCell(laptop!);
    upgrade.healAll();
    upgrade.demandUpgraded();
  });
});

test('every recorded cluster continues its runs [both]', () => {
  const all = recordedClusters();
  for (const recorded of byTier(
    all.filter(({ level }) => level === 4),
    all,
  ))
    new Upgrade(recorded).play((upgrade) => {
      upgrade.bootAll();
      upgrade.demandUpgraded();
    });
});

/** Crashes the nodes before the nth disk operation that one of them starts after an election. */
function crashAtWrite(upgrade: Upgrade, nth: number): void {
  const { cluster } = upgrade;
  const random = cluster.random.fork('crashes');
  let writes = 0;
  for (const node of cluster.nodes)
    node.onDiskWrite = () => void (cluster.leader() !== undefined && writes++);
  upgrade.bootAll();
  upgrade.until('the writes', () => writes >= nth, 60_000, 0.1);
  const victims = random.pick([
    cluster.nodes,
    [upgrade.cluster.leader() ?? cluster.nodes[0]!],
    [random.pick(cluster.nodes)],
  ]);
  for (const node of victims) upgrade.crash(node, random.pick(['power', 'process'] as const));
  upgrade.pause(3000);
  upgrade.bootAll();
}

/** The nodes have all taken their first new snapshot after about this many disk operations. */
const WRITES_OF_CHANGE_OVER = 60;

test('a crash at any write of the change-over loses nothing [both]', () => {
  const old = recordedClusters().filter(({ level }) => level < 10);
  const rounds = byTier(4, 4 * WRITES_OF_CHANGE_OVER);
  for (let round = 0; round < rounds; round++)
    new Upgrade(old[(7 * round) % old.length]!, String(round)).play((upgrade) => {
      crashAtWrite(upgrade, 1 + Math.floor((round * WRITES_OF_CHANGE_OVER) / rounds));
      upgrade.demandUpgraded();
    });
});
