/** Which files a member may delete while it is cut off, and its log may be outdated. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { chain } from '../../../sim/scenarios/apart.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { SweepReport } from '../../../src/runtime/blobs/sweeper.ts';
import { within } from '../../runtime/within.ts';

/** Returns a follower that has the file of a finished run. */
function followerWithFile() {
  const scene = new Scene(
    { seed: 'cut-off-files', mutants: new Set() },
    { nodes: 3, takeover: 'two', blobRetentionMs: 60_000, storage: { blobRecentMs: 1000 } },
  );
  scene.form();
  const files = { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] };
  const key = scene.submit([{ ...chain(10)[0]!, files }]);
  const { cid } = scene.demandSuccess(key, 5000).modules[0]!.outcome!.files!['o']!;
  scene.run(2000);
  const [, ...followers] = scene.three();
  const node = followers.find(({ blobs }) => blobs.whole.has(cid))!;
  const sweep = (bytes: number): Promise<SweepReport> => {
    const { promise, resolve, reject } = Promise.withResolvers<SweepReport>();
    const { process, runtime } = node.incarnation!;
    process.run(() =>
      runtime.housekeeper.sweeper.sweep(
        { dryRun: false, bytes, isPartial: true },
        (error, report) => (error ? reject(error) : resolve(report!)),
      ),
    );
    return within(scene.cluster, promise);
  };
  return { scene, node, cid, sweep };
}

test('a cut-off member lets no file expire, but evicts that of a finished run for space', async () => {
  const { scene, node, cid, sweep } = followerWithFile();
  const { cell } = node.runtime!;
  scene.split([node]);
  scene.until('the cut', () => node.runtime!.isCutOff, 30_000, 100);
  scene.run(70_000);

  await sweep(0);
  assert.ok(node.blobs.whole.has(cid));
  await sweep(Infinity);
  assert.ok(!node.blobs.whole.has(cid));
  assert.deepEqual([node.runtime!.cell, scene.cluster.violation], [cell, undefined]);
});

test('a member that restarts while it is cut off lets no file expire', async () => {
  const { scene, node, cid, sweep } = followerWithFile();
  scene.blackout();
  scene.run(120_000);
  scene.boot(node);
  scene.until('the cut', () => node.runtime!.isCutOff, 60_000, 100);

  await sweep(0);
  assert.ok(node.blobs.whole.has(cid));
});
