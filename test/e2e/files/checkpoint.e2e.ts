/** Tests that a lost module resumes on another node from its last checkpoint. */
import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { BlobListJson } from '../../../src/http/views/blobs.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

scenario('checkpoint', { size: 3, slots: 1 }, async (cluster, step) => {
  await step('another node resumes from the checkpoint when the first is killed', async () => {
    const file = join(cluster.root, 'checkpoint.yaml');
    const gate = join(cluster.root, 'gate');
    const run = `cd "$SKEIN_CHECKPOINT_DIR"; from=$(cat n 2>/dev/null || echo 0); echo "from=$from" >> "$SKEIN_OUTPUT"; n=$from
while [ ! -e ${gate} ]; do n=$((n + 1)); echo $n > new; mv new n; sleep 0.05; done`;
    writeFileSync(
      file,
      JSON.stringify({
        name: 'checkpoint',
        modules: { count: { run, checkpoint: 'state every 1s' } },
      }),
    );
    const leader = await cluster.leader();
    const cli = await runCli(cluster, ['run', file, '-d', '--data-dir', leader.dataDir]);
    assert.equal(cli.code, 0, cli.stderr);
    const runId = cli.stdout.trim();
    const begun = await cluster.run(
      runId,
      'it runs',
      (view) => view.moduleList[0]?.phase === 'running',
    );
    const worker = cluster.alive.find(({ name }) => name === begun.moduleList[0]?.node)!;
    // Two blobs each. Copies of a second one are only asked for when the first is proposed.
    await until('another node keeps two checkpoints', async () => {
      for (const node of cluster.others(worker))
        if ((await node.get<BlobListJson>('/api/v1/blobs')).count >= 4) return true;
      return false;
    });
    // Once a later log entry is committed, so is the first checkpoint.
    writeFileSync(file, JSON.stringify({ name: 'later', modules: { only: { run: 'true' } } }));
    const later = await runCli(cluster, ['run', file, '-d', '--data-dir', leader.dataDir]);
    assert.equal(later.code, 0, later.stderr);
    await cluster.kill(worker);
    const [contact] = cluster.alive;
    await cluster.run(
      runId,
      'it runs elsewhere',
      (view) => view.moduleList[0]?.phase === 'running' && view.moduleList[0].node !== worker.name,
    );
    writeFileSync(gate, '');
    const ended = await cluster.final(runId, contact);
    assert.equal(ended.phase, 'succeeded', JSON.stringify(ended.moduleList));
    assert.ok(
      Number(ended.moduleList[0]?.values['from']) > 0,
      JSON.stringify(ended.moduleList[0]?.values),
    );
    await cluster.launch(worker.name);
    await cluster.ready();
  });

  await step('a checkpoint written on SIGTERM is transferred to another node', async () => {
    const file = join(cluster.root, 'last.yaml');
    const ready = join(cluster.root, 'ready');
    // The pause lets a periodic checkpoint be taken first. The last one must win with or without it.
    const run = `if [ -e ${ready} ]; then echo "from=$(cat state/n)" >> "$SKEIN_OUTPUT"; exit; fi
trap 'echo last > state/n; exit 0' TERM; echo early > state/n; sleep 2; : > ${ready}
while :; do sleep 0.1 & wait; done`;
    writeFileSync(file, JSON.stringify({ modules: { m: { run, checkpoint: 'state every 1s' } } }));
    const { dataDir } = await cluster.leader();
    const runId = (await runCli(cluster, ['run', file, '-d', '--data-dir', dataDir])).stdout.trim();
    const begun = await cluster.run(
      runId,
      'it has a checkpoint',
      ({ moduleList }) => moduleList[0]?.phase === 'running' && existsSync(ready),
    );
    const worker = cluster.alive.find(({ name }) => name === begun.moduleList[0]?.node)!;
    await runCli(cluster, ['stop', '--now', '--data-dir', worker.dataDir]);
    await worker.exited;
    assert.equal((await cluster.final(runId)).moduleList[0]?.values['from'], 'last');
  });
});
