/** Items start while later files are still being uploaded, through a link that the test can hold. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { EXEC, Laptop, NAMES, RUN } from '../support/features/laptop.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';

scenario('a large batch runs while it is uploaded', { size: 3 }, async (cluster, step, t) => {
  const follower = async (): Promise<TestNode> => cluster.others(await cluster.leader())[0]!;

  await step('`skein exec` fails only the item whose file has changed', async () => {
    const laptop = await Laptop.at(cluster, await follower(), t);
    const { done } = laptop.start(EXEC);
    const runId = await laptop.untilEarlyItems();
    const changed = join(laptop.cwd, 'in/8.bin');
    writeFileSync(changed, readFileSync(changed).fill(1, 0, 64));
    laptop.release();
    const { code, stderr } = await done;
    assert.notEqual(code, 0);
    assert.match(stderr, /8\.bin changed before it was uploaded/);
    assert.equal(await laptop.phases(runId), 'ssssssssfs');
    await laptop.assertSums('in', NAMES.toSpliced(8, 1));
  });

  await step('`skein run --detach` submits only after the last file', async () => {
    const laptop = await Laptop.at(cluster, await follower(), t);
    const { done } = laptop.start('skein run sum.yaml -p films=in --detach');
    await until('a held upload', () => laptop.isHolding);
    assert.deepEqual(await laptop.liveRuns(), []);
    laptop.release();
    assert.equal((await cluster.final((await done).stdout.trim())).phase, 'succeeded');
  });

  await step('Ctrl-C lets the upload finish, and another one fails the rest', async () => {
    for (const expected of ['ssssssssss', 'sssfffffff']) {
      const laptop = await Laptop.at(cluster, await follower(), t);
      const { child, done } = laptop.start(RUN);
      let stderr = '';
      child.stderr!.on('data', (text: string) => (stderr += text));
      const runId = await laptop.untilEarlyItems();
      child.kill('SIGINT');
      await until('the notice', () => stderr.includes('uploading the remaining 7 files'));
      if (expected.includes('f')) child.kill('SIGINT');
      else laptop.release();
      await done;
      await cluster.final(runId);
      assert.equal(await laptop.phases(runId), expected);
    }
  });

  await step('`skein run` survives the loss of the leader that takes its files', async () => {
    await cluster.ready();
    const leader = await cluster.leader();
    const laptop = await Laptop.at(cluster, leader, t);
    const { done } = laptop.start(RUN);
    await laptop.untilEarlyItems();
    await cluster.kill(leader);
    laptop.release();
    laptop.node = await cluster.launch(leader.name);
    const { code, stderr } = await done;
    assert.equal(code, 0, stderr);
    await laptop.assertSums('out');
  });

  await step('`skein run` continues on another node if its node is gone for good', async () => {
    await cluster.ready();
    const lost = await follower();
    const laptop = await Laptop.at(cluster, lost, t);
    const { done } = laptop.start(RUN);
    await laptop.untilEarlyItems();
    laptop.node = await cluster.leader();
    await cluster.kill(lost);
    laptop.release();
    const { code, stderr } = await done;
    assert.equal(code, 0, stderr);
    await laptop.assertSums('out');
  });
});
