/** Tests that every node reads back what the leader has applied. */
import assert from 'node:assert/strict';
import {
  agreeOn,
  assertPhotoDownloads,
  MARKED_ORDER,
  submitOrder,
  submitPhoto,
} from '../support/orders.ts';
import { scenario } from '../support/scenario.ts';

scenario(
  'byte order marks and far dates survive a change of leader and a restart',
  { size: 3 },
  async (cluster) => {
    const leader = await cluster.leader();
    const workers = [leader, cluster.others(leader)[0]!];
    const orders = await Promise.all(workers.map((node) => submitOrder(cluster, node)));
    const photos = await Promise.all(
      workers.flatMap((node) => [submitPhoto(node, 'album/a.jpg'), submitPhoto(node, 'album')]),
    );
    const runs = [...orders.map(({ runId }) => runId), ...photos];
    for (const runId of runs) await agreeOn(cluster, runId, 'succeeded');

    await cluster.kill(leader);
    await cluster.leader();
    await cluster.launch(leader.name);
    await cluster.ready();

    for (const runId of runs) await agreeOn(cluster, runId, 'succeeded');
    for (const order of orders) assert.deepEqual(order.invoices(), [MARKED_ORDER]);
    for (const runId of photos.slice(0, 2)) await assertPhotoDownloads(cluster, runId);
  },
);
